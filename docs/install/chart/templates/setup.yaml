{{- define "pawl.setupPod" -}}
serviceAccountName: {{ .Release.Name }}-setup
restartPolicy: OnFailure
{{ include "pawl.pod" . }}
containers:
  - name: setup
    args: {{ list "kubernetes" "setup" .Release.Name .Values.clusterName (include "pawl.servers" .) | toJson }}
    {{- include "pawl.jobContainer" . | nindent 4 }}
{{- end }}
{{- $name := .Release.Name }}
{{- $pod := include "pawl.setupPod" . -}}
{{ include "pawl.account" (list . "-setup") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pawl.metadata" (list . "-setup") }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}, {{ $name }}-worker-token, {{ $name }}-metrics-token]
    verbs: [get, create, patch]
---
{{- /* A Job can't be changed, so each version gets its own name. */}}
# This creates the CA and the tokens, unless they exist.
apiVersion: batch/v1
kind: Job
{{ include "pawl.metadata" (list . (print $pod .Release.Revision | sha256sum | trunc 8 | print "-setup-")) }}
spec:
  ttlSecondsAfterFinished: 86400
  template:
    spec:
      {{- $pod | nindent 6 }}
