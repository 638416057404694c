{{/* `helm upgrade --reuse-values` ignores values.yaml, so the templates must work without any value that an earlier chart lacked. */}}

{{- define "pawl.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "pawl.labels" -}}
{{ merge (dict "app" (include "pawl.name" .)) (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{/* Takes the root context and a suffix for the release's name. */}}
{{- define "pawl.metadata" -}}
metadata:
  namespace: {{ (first .).Release.Namespace | quote }}
  name: {{ include "pawl.name" (first .) }}{{ last . }}
  labels: {{ include "pawl.labels" (first .) }}
{{- end }}

{{- define "pawl.image" -}}
{{ required "set image to the name of your Pawl image; see docs/kubernetes.md" .Values.image | quote }}
{{- end }}

{{/* The list doesn't depend on the number of members, so scaling restarts nothing. */}}
{{- define "pawl.servers" -}}
{{ range until 3 }}{{ if . }},{{ end }}https://{{ include "pawl.name" $ }}-{{ . }}.{{ include "pawl.name" $ }}:7500{{ end }}
{{- end }}

{{/* Takes a list of maps. A later map's keys replace an earlier one's, even with an empty value, which `merge` would skip. */}}
{{- define "pawl.overlay" -}}
{{- $all := dict }}
{{- range . }}{{ range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{- define "pawl.grace" -}}
{{ kindIs "invalid" .graceSeconds | ternary 90 .graceSeconds | int }}
{{- end }}

{{/*
A pod's metadata and the start of its spec. It takes root, the suffix of its `app` label, its kind's own values, and optionally the chart's
annotations, preferred anti-affinity and spread.
*/}}
{{- define "pawl.pod" -}}
{{- $values := include "pawl.overlay" (list .root.Values .own) | fromYaml }}
{{- $app := dict "app" (print (include "pawl.name" .root) .suffix) }}
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $ids := empty $values.openShift | ternary (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) dict -}}
metadata:
  labels: {{- include "pawl.overlay" (list $values.commonLabels $values.podLabels $app) | nindent 4 }}
  {{- if or $values.podAnnotations .annotations }}
  annotations: {{- include "pawl.overlay" (list $values.podAnnotations .annotations) | nindent 4 }}
  {{- end }}
spec:
  enableServiceLinks: false
  securityContext: {{- include "pawl.overlay" (list $security $ids $values.podSecurityContext) | nindent 4 }}
  {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "runtimeClassName" "dnsConfig" "hostAliases" }}
  {{- with get $values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- if or .affinity .own.affinity }}
  {{- $key := "preferredDuringSchedulingIgnoredDuringExecution" }}
  {{- $preferred := list }}
  {{- range list .affinity .own.affinity }}{{ $preferred = get ((. | default dict).podAntiAffinity | default dict) $key | default list | concat $preferred }}{{ end }}
  {{- $joined := empty $preferred | ternary dict (dict "podAntiAffinity" (dict $key (uniq $preferred))) }}
  affinity: {{- mergeOverwrite (deepCopy (.own.affinity | default dict)) $joined | toYaml | nindent 4 }}
  {{- end }}
  {{- with .own.topologySpreadConstraints | default .spread }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ include "pawl.overlay" (list (dict "labelSelector" (dict "matchLabels" $app)) .) | indent 6 | trim }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Takes the root context and the values for one kind of pod. */}}
{{- define "pawl.container" -}}
{{- $own := last . }}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- $given := hasKey $own "securityContext" | ternary $own (first .).Values -}}
image: {{ with $own.image }}{{ quote . }}{{ else }}{{ include "pawl.image" (first .) }}{{ end }}
{{- with $own.imagePullPolicy | default (first .).Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext: {{- include "pawl.overlay" (list $security $given.securityContext) | nindent 2 }}
resources: {{- toYaml $own.resources | nindent 2 }}
{{- with $own.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The pod of a Job that runs `pawl kubernetes COMMAND RELEASE ARGS`. It takes root, command, args and account. */}}
{{- define "pawl.jobPod" -}}
{{- $defaults := fromYaml "resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { memory: 512Mi } }" }}
{{- $own := include "pawl.overlay" (list $defaults .root.Values.setup) | fromYaml }}
{{- include "pawl.pod" (dict "root" .root "suffix" (print "-" .command) "own" $own) }}
  serviceAccountName: {{ .account }}
  automountServiceAccountToken: true
  restartPolicy: OnFailure
  containers:
    - name: {{ .command }}
      args: {{ concat (list "kubernetes" .command (include "pawl.name" .root)) .args | toJson }}
      {{- include "pawl.container" (list .root $own) | nindent 6 }}
{{- end }}

{{/* Takes the chart's environment variables, and the user's, which replace them. toJson keeps large numbers out of scientific notation. */}}
{{- define "pawl.env" -}}
{{- range $name, $_ := last . }}{{ $_ := unset (first $) $name }}{{ end }}
{{- range . }}
{{- range $name, $value := . }}
{{- if and (kindIs "map" $value) (hasKey $value "valueFrom") }}
- { name: {{ $name }}, valueFrom: {{ toJson $value.valueFrom }} }
{{- else }}
- { name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "pawl.memberEnv" -}}
{{- $everywhere := empty .Values.ipv6 | ternary "0.0.0.0" "[::]" -}}
PAWL_NODE_ID: { valueFrom: { fieldRef: { fieldPath: metadata.name } } }
PAWL_CLUSTER_NAME: {{ quote .Values.clusterName }}
PAWL_API_LISTEN: "{{ $everywhere }}:7500"
PAWL_PEER_LISTEN: "{{ $everywhere }}:7600"
PAWL_NODE_DATA_DIR: /var/lib/pawl
PAWL_NODE_GRACE_SECONDS: {{ include "pawl.grace" .Values }}
PAWL_AUTH_ADMIN_TOKEN_FILE: /etc/pawl/admin.token
PAWL_SERVER: https://127.0.0.1:7500
PAWL_TOKEN_FILE: /etc/pawl/admin.token
PAWL_CA_FILE: /var/lib/pawl/tls/ca.pem
{{- end }}

{{- define "pawl.memberContainer" -}}
{{ include "pawl.container" (list . .Values) }}
{{- range $name := list "PAWL_CLUSTER_MEMBERS" "PAWL_CLUSTER_JOIN" }}
{{- if hasKey $.Values.env $name }}{{ fail (printf "env: remove %s, because the chart manages the members" $name) }}{{ end }}
{{- end }}
{{- if hasKey .Values.env "PAWL_NODE_GRACE_SECONDS" }}{{ fail "env: set graceSeconds instead of PAWL_NODE_GRACE_SECONDS" }}{{ end }}
env:
{{- include "pawl.env" (list (include "pawl.memberEnv" . | fromYaml) .Values.env) }}
{{- end }}

{{- define "pawl.memberMounts" -}}
volumeMounts:
{{- range .Values.volumeMounts }}
- {{ toJson . }}
{{- end }}
- { name: data, mountPath: /var/lib/pawl }
- { name: tmp, mountPath: /tmp }
{{- end }}

{{- define "pawl.secret" -}}
{{ .Values.existingSecret | default (include "pawl.name" .) }}
{{- end }}

{{/* This and the next two take the root context, the values for one kind of pod, and a suffix for the release's name. */}}
{{- define "pawl.accountName" -}}
{{ ((index . 1).serviceAccount).name | default (print (include "pawl.name" (first .)) (last .)) }}
{{- end }}

{{- define "pawl.account" -}}
{{- $account := (index . 1).serviceAccount | default dict }}
{{- if dig "create" true $account -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ (first .).Release.Namespace | quote }}
  name: {{ include "pawl.accountName" . }}
  labels: {{ include "pawl.labels" (first .) }}
  {{- with $account.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The account, bound to the Role with the same suffix. */}}
{{- define "pawl.boundAccount" -}}
{{ include "pawl.account" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "pawl.metadata" . }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "pawl.name" (first .) }}{{ last . }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "pawl.accountName" . }} }
{{- end }}

{{/* The values of each Deployment of workers, by the suffix of its name. */}}
{{- define "pawl.workers" -}}
{{- $all := dict }}
{{- if .Values.workers.enabled }}{{ $_ := set $all "-worker" .Values.workers }}{{ end }}
{{- if .Values.templates }}{{ $_ := set $all "-pod-worker" .Values.podWorkers }}{{ end }}
{{- $defaults := fromYaml "{ enabled: true, resources: { requests: { cpu: 100m, memory: 256Mi } } }" }}
{{- range $name, $given := .Values.workerGroups }}
{{- $group := include "pawl.overlay" (list $defaults $given) | fromYaml }}
{{- if $group.enabled }}{{ $_ := set $all (print "-worker-" $name) $group }}{{ end }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* Several releases can share a namespace for jobs, so the name is unique in the Kubernetes cluster. */}}
{{- define "pawl.pool" -}}
{{ include "pawl.name" . }}-{{ sha256sum .Release.Namespace | trunc 8 }}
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

{{/*
The namespaces that the installed templates name, but that no longer exist. A new template's namespace doesn't count, because a parent chart
may be about to create it. The Role is looked up first, because whoever installs may not be allowed to read namespaces.
*/}}
{{- define "pawl.deletedNamespaces" -}}
{{- $deleted := list }}
{{- range $namespace := include "pawl.jobNamespaces" . | fromJsonArray }}
{{- if not (lookup "rbac.authorization.k8s.io/v1" "Role" $namespace (print (include "pawl.pool" $) "-pod-worker")) }}
{{- $installed := lookup "v1" "ConfigMap" $.Release.Namespace (print (include "pawl.name" $) "-pod-worker") | dig "data" "templates.json" "" }}
{{- if contains (printf `"namespace":%q` $namespace) $installed }}
{{- if lookup "v1" "Namespace" "" $namespace | dig "status" "phase" "" | ne "Active" }}{{ $deleted = append $deleted $namespace }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $deleted }}
{{- end }}
