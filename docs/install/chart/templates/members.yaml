{{- /* Zones use anti-affinity. A second spread constraint would turn off the first on nodes that have no zone. */}}
{{- define "pawl.memberDefaults" -}}
annotations: { kubectl.kubernetes.io/default-container: pawl }
spread:
  - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway }
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: { topologyKey: topology.kubernetes.io/zone, labelSelector: { matchLabels: { app: {{ include "pawl.name" . }} } } }
{{- end }}
{{- $name := include "pawl.name" . }}
{{- $kind := list . .Values "-member" }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) }}
{{- fail "the release's name must start with a letter, and have up to 40 letters, digits and hyphens" }}
{{- end -}}
apiVersion: v1
kind: Service
{{ include "pawl.metadata" (list . "") }}
spec:
  clusterIP: None
  # The pods must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: api, port: 7500 }
    - { name: peer, port: 7600 }
---
apiVersion: v1
kind: Service
{{ include "pawl.metadata" (list . "-api") }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $key, $value := omit .Values.service "annotations" }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  selector: { app: {{ $name }} }
  ports:
    - { name: https, port: 7500 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "pawl.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ $name }} }
---
{{ include "pawl.boundAccount" $kind }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pawl.metadata" (list . "-member") }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-volumes], verbs: [create, patch] }
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "pawl.metadata" (list . "") }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.members }}
  # Start all pods at once: a single pod has no majority, so it never becomes ready. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    {{- include "pawl.pod" (merge (dict "root" . "suffix" "" "own" .Values) (include "pawl.memberDefaults" . | fromYaml)) | nindent 4 }}
      serviceAccountName: {{ include "pawl.accountName" $kind }}
      automountServiceAccountToken: true
      # This covers PAWL_NODE_GRACE_SECONDS, leaving the cluster after a scale-down, and the shutdown.
      terminationGracePeriodSeconds: {{ include "pawl.grace" .Values | add 110 }}
      initContainers:
        {{- range .Values.initContainers }}
        - {{ toJson . }}
        {{- end }}
        # This issues the member's certificate. If the volume is empty, it also makes the member a learner.
        - name: prepare
          args: {{ concat (list "kubernetes" "prepare" $name "/tmp/members.toml" .Values.clusterDomain) .Values.hosts | toJson }}
          {{- include "pawl.memberContainer" . | nindent 10 }}
          # `pawl recover` and `pawl restore` run here, and record this address for the other members to dial.
          - name: NAMESPACE
            valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          {{- $host := printf "$(PAWL_NODE_ID).%s.$(NAMESPACE).svc" $name }}
          - name: PAWL_CLUSTER_MEMBERS
            value: $(PAWL_NODE_ID)={{ $host }}:7600/{{ $host }}:7500
          {{- include "pawl.memberMounts" . | nindent 10 }}
          - { name: secret, mountPath: /etc/pawl, readOnly: true }
      containers:
        - name: pawl
          args: [start, --config, /tmp/members.toml]
          {{- include "pawl.memberContainer" . | nindent 10 }}
          {{- include "pawl.memberMounts" . | nindent 10 }}
          - { name: token, mountPath: /etc/pawl, readOnly: true }
          ports:
            - { name: api, containerPort: 7500 }
            - { name: peer, containerPort: 7600 }
          lifecycle:
            # This removes the member from the cluster only if the StatefulSet was scaled down.
            preStop:
              exec: { command: [pawl, kubernetes, leave, {{ $name }}] }
          startupProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          # A node without a majority still counts as live, because restarting it wouldn't help.
          livenessProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 5
      volumes:
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
        - { name: tmp, emptyDir: {} }
        - name: secret
          secret:
            secretName: {{ include "pawl.secret" . }}
            defaultMode: 288 # 0440
        # The running node doesn't get the CA's key.
        - name: token
          secret:
            secretName: {{ include "pawl.secret" . }}
            defaultMode: 288 # 0440
            items:
              - { key: admin.token, path: admin.token }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
