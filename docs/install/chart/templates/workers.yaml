{{- range $suffix, $values := include "pawl.workers" . | fromYaml }}
{{- $name := print (include "pawl.name" $) $suffix }}
{{- $runsPods := eq $suffix "-pod-worker" }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "pawl.metadata" (list $ $suffix) }}
spec:
  {{- if not (kindIs "invalid" .replicas) }}
  replicas: {{ .replicas }}
  {{- end }}
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    {{- /* Workers read the templates only at startup. */}}
    {{- $annotations := $runsPods | ternary (dict "pawl.dev/templates" (toJson $.Values.templates | sha256sum)) dict }}
    {{- include "pawl.pod" (dict "root" $ "suffix" $suffix "own" . "annotations" $annotations) | nindent 4 }}
      {{- if $runsPods }}
      serviceAccountName: {{ include "pawl.accountName" (list $ . $suffix) }}
      automountServiceAccountToken: true
      {{- else if .serviceAccountName }}
      serviceAccountName: {{ quote .serviceAccountName }}
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      terminationGracePeriodSeconds: {{ include "pawl.grace" . | add 35 }}
      {{- with .initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: worker
          args:
            - worker
            - --join={{ include "pawl.servers" $ }}
            - --token-file=/etc/pawl/token
            - --ca-file=/etc/pawl/ca.pem
            - --grace={{ include "pawl.grace" . }}s
            {{- if $runsPods }}
            - --kubernetes
            - --kubernetes-templates=/etc/pawl/templates.json
            - --kubernetes-pool={{ include "pawl.pool" $ }}
            {{- end }}
            {{- range .args }}
            - {{ quote . }}
            {{- end }}
          {{- include "pawl.container" (list $ .) | nindent 10 }}
          env:
            {{- include "pawl.env" (list (dict "PAWL_IN_CONTAINER" "1") .env) | indent 12 }}
          # A rollout stops an old worker only when a new one has joined.
          startupProbe:
            exec: { command: [pawl, health, --worker] }
            periodSeconds: 3
            timeoutSeconds: 20
            failureThreshold: 100
          livenessProbe:
            exec: { command: [pawl, health, --worker, --live] }
            periodSeconds: 60
            timeoutSeconds: 20
          volumeMounts:
            {{- range .volumeMounts }}
            - {{ toJson . }}
            {{- end }}
            - { name: tmp, mountPath: /tmp }
            - { name: pawl, mountPath: /etc/pawl, readOnly: true }
      volumes:
        {{- range .volumes }}
        - {{ toJson . }}
        {{- end }}
        - { name: tmp, emptyDir: {} }
        - name: pawl
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: { name: {{ include "pawl.secret" $ }}, items: [{ key: ca.pem, path: ca.pem }] }
              - secret: { name: {{ include "pawl.name" $ }}-worker-token }
              {{- if $runsPods }}
              - configMap: { name: {{ $name }} }
              {{- end }}
{{- end }}
