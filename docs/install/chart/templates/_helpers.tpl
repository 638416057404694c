{{/* Takes the root context and a suffix for the release's name. */}}
{{- define "pawl.metadata" -}}
{{- $release := (first .).Release -}}
metadata:
  namespace: {{ $release.Namespace | quote }}
  name: {{ $release.Name }}{{ last . }}
  labels: { app: {{ $release.Name }} }
{{- end }}

{{- define "pawl.image" -}}
{{ required "set image to the name of your Pawl image; see docs/kubernetes.md" .Values.image | quote }}
{{- end }}

{{/* The list doesn't depend on the number of members, so scaling restarts nothing. */}}
{{- define "pawl.servers" -}}
{{ range until 3 }}{{ if . }},{{ end }}https://{{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}:7500{{ end }}
{{- end }}

{{- define "pawl.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the values for one kind of container. */}}
{{- define "pawl.container" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
resources: {{- toYaml .resources | nindent 2 }}
{{- with .envFrom }}
envFrom: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "pawl.jobContainer" -}}
image: {{ include "pawl.image" . }}
{{ include "pawl.container" (fromYaml "resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { memory: 512Mi } }") }}
{{- end }}

{{/* toJson keeps large numbers out of scientific notation. */}}
{{- define "pawl.env" -}}
{{- range $name, $value := . }}
- { name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
{{- end }}
{{- end }}

{{- define "pawl.memberContainer" -}}
image: {{ include "pawl.image" . }}
{{ include "pawl.container" .Values }}
env:
- name: PAWL_NODE_ID
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- { name: PAWL_CLUSTER_NAME, value: {{ quote .Values.clusterName }} }
- { name: PAWL_API_LISTEN, value: "0.0.0.0:7500" }
- { name: PAWL_PEER_LISTEN, value: "0.0.0.0:7600" }
- { name: PAWL_NODE_DATA_DIR, value: /var/lib/pawl }
- { name: PAWL_AUTH_ADMIN_TOKEN_FILE, value: /etc/pawl/admin.token }
- { name: PAWL_SERVER, value: "https://127.0.0.1:7500" }
- { name: PAWL_TOKEN_FILE, value: /etc/pawl/admin.token }
- { name: PAWL_CA_FILE, value: /var/lib/pawl/tls/ca.pem }
{{- range $name := list "PAWL_CLUSTER_MEMBERS" "PAWL_CLUSTER_JOIN" }}
{{- if hasKey $.Values.env $name }}{{ fail (printf "env: remove %s, because the chart manages the members" $name) }}{{ end }}
{{- end }}
{{- include "pawl.env" .Values.env }}
{{- end }}

{{- define "pawl.memberMounts" -}}
volumeMounts:
{{- range .Values.volumeMounts }}
- {{ toJson . }}
{{- end }}
- { name: data, mountPath: /var/lib/pawl }
- { name: tmp, mountPath: /tmp }
{{- end }}

{{/* A ServiceAccount, bound to the Role of the same name. It takes the same arguments as pawl.metadata. */}}
{{- define "pawl.account" -}}
{{- $name := print (first .).Release.Name (last .) -}}
apiVersion: v1
kind: ServiceAccount
{{ include "pawl.metadata" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "pawl.metadata" . }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
{{- end }}

{{/* Several releases can share a namespace for jobs, so the name is unique in the Kubernetes cluster. */}}
{{- define "pawl.pool" -}}
{{ .Release.Name }}-{{ sha256sum .Release.Namespace | trunc 8 }}
{{- end }}

{{- define "pawl.jobNamespaces" -}}
{{- $all := list }}
{{- range $name, $template := .Values.templates }}
{{- $field := printf "templates.%s.pod.metadata.namespace" $name }}
{{- $namespace := dig "pod" "metadata" "namespace" "" $template | required (printf "%s is required" $field) | toString }}
{{- if eq $namespace $.Release.Namespace }}
{{- fail (printf "%s can't be Pawl's own namespace, because pods there can read the admin token" $field) }}
{{- end }}
{{- $all = append $all $namespace }}
{{- end }}
{{- uniq $all | toJson }}
{{- end }}

{{/* The templates, and an account with `rules` in each of their namespaces. It also takes root, suffix and annotations. */}}
{{- define "pawl.podAccess" -}}
{{- $role := print (include "pawl.pool" .root) .suffix -}}
apiVersion: v1
kind: ServiceAccount
{{ include "pawl.metadata" (list .root .suffix) }}
  annotations: {{ toJson .annotations }}
---
apiVersion: v1
kind: ConfigMap
{{ include "pawl.metadata" (list .root .suffix) }}
  annotations: {{ toJson .annotations }}
data:
  templates.json: {{ pick .root.Values "templates" | toJson | quote }}
{{- range include "pawl.jobNamespaces" .root | fromJsonArray }}
{{- $metadata := dict "name" $role "namespace" . "annotations" $.annotations | toJson }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ $metadata }}
rules:
{{- range $resource, $verbs := $.rules }}
  - { apiGroups: [""], resources: [{{ $resource }}], verbs: [{{ $verbs }}] }
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ $.root.Release.Name }}{{ $.suffix }}, namespace: {{ quote $.root.Release.Namespace }} }
{{- end }}
{{- end }}
