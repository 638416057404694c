{{- $name := include "pawl.name" . }}
{{- $kind := list . (.Values.setup | default dict) "-setup" }}
{{- $args := list .Values.clusterName (include "pawl.servers" .) }}
{{- with .Values.existingSecret }}{{ $args = append $args . }}{{ end }}
{{- $pod := include "pawl.jobPod" (dict "root" . "command" "setup" "args" $args "account" (include "pawl.accountName" $kind)) -}}
{{ include "pawl.boundAccount" $kind }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pawl.metadata" (list . "-setup") }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}, {{ $name }}-worker-token, {{ $name }}-metrics-token]
    verbs: [get, create, patch]
  {{- with .Values.existingSecret }}
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ quote . }}], verbs: [get] }
  {{- end }}
---
# This creates the CA and the tokens, unless they exist.
apiVersion: batch/v1
kind: Job
{{- if .Values.argoCD }}
{{- /* The members need its Secret and it needs the members, so it can run neither before nor after the sync. */}}
{{ include "pawl.metadata" $kind }}
  annotations: { argocd.argoproj.io/hook: Sync, argocd.argoproj.io/hook-delete-policy: BeforeHookCreation }
spec:
{{- else }}
{{- /* A Job can't be changed, so each version gets its own name. */}}
{{ include "pawl.metadata" (list . (print $pod .Release.Revision | sha256sum | trunc 8 | print "-setup-")) }}
spec:
  ttlSecondsAfterFinished: 86400
{{- end }}
  template:
    {{- $pod | nindent 4 }}
