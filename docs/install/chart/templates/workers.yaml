{{- $kinds := dict }}
{{- if .Values.workers.enabled }}
{{- $_ := set $kinds "-worker" .Values.workers }}
{{- end }}
{{- if .Values.templates }}
{{- $_ := set $kinds "-pod-worker" .Values.podWorkers }}
{{- $rules := dict "pods" "create, get, list, watch, patch, delete" "pods/log" "get" "secrets" "create" "events" "list" }}
{{ include "pawl.podAccess" (dict "root" . "suffix" "-pod-worker" "annotations" dict "rules" $rules) }}
{{- end }}
{{- range $suffix, $values := $kinds }}
{{- $name := print $.Release.Name $suffix }}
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
    metadata:
      labels: { app: {{ $name }} }
      {{- if $runsPods }}
      # Workers read the templates only at startup.
      annotations: { pawl.dev/templates: {{ toJson $.Values.templates | sha256sum | quote }} }
      {{- end }}
    spec:
      {{- if $runsPods }}
      serviceAccountName: {{ $name }}
      {{- end }}
      automountServiceAccountToken: {{ $runsPods }}
      terminationGracePeriodSeconds: {{ add .graceSeconds 25 }}
      {{- include "pawl.pod" $ | nindent 6 }}
      containers:
        - name: worker
          image: {{ with .image }}{{ quote . }}{{ else }}{{ include "pawl.image" $ }}{{ end }}
          args:
            - worker
            - --join={{ include "pawl.servers" $ }}
            - --token-file=/etc/pawl/token
            - --ca-file=/etc/pawl/ca.pem
            - --grace={{ int .graceSeconds }}s
            {{- if $runsPods }}
            - --kubernetes
            - --kubernetes-templates=/etc/pawl/templates.json
            - --kubernetes-pool={{ include "pawl.pool" $ }}
            {{- end }}
            {{- range .args }}
            - {{ quote . }}
            {{- end }}
          {{- include "pawl.container" . | nindent 10 }}
          env:
            - { name: PAWL_IN_CONTAINER, value: "1" }
            {{- include "pawl.env" .env | indent 12 }}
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
              - secret: { name: {{ $.Release.Name }}, items: [{ key: ca.pem, path: ca.pem }] }
              - secret: { name: {{ $.Release.Name }}-worker-token }
              {{- if $runsPods }}
              - configMap: { name: {{ $name }} }
              {{- end }}
{{- end }}
