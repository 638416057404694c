{{- /*
Stops the pod workers, deletes the jobs' pods and clears their finalizers. It runs first, with the workers' Roles, because a hook with Roles
of its own would fail if one of their namespaces was gone.
`kubectl apply` would run this hook at once. `lookup` returns nothing under `helm template`, which leaves the hook out.
*/}}
{{- if and .Values.templates (or .Values.argoCD (lookup "v1" "ServiceAccount" .Release.Namespace "")) }}
{{- $account := include "pawl.accountName" (list . .Values.podWorkers "-pod-worker") }}
{{- $args := prepend (include "pawl.jobNamespaces" . | fromJsonArray) (include "pawl.pool" .) }}
{{- $hook := dict "helm.sh/hook" "pre-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- if .Values.argoCD }}
{{- $_ := set $hook "argocd.argoproj.io/hook" "PreDelete" }}
{{- $_ := set $hook "argocd.argoproj.io/hook-delete-policy" "BeforeHookCreation,HookSucceeded" }}
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "pawl.metadata" (list . "-uninstall") }}
  annotations: {{ toJson $hook }}
rules:
  - { apiGroups: [apps], resources: [deployments], resourceNames: [{{ include "pawl.name" . }}-pod-worker], verbs: [get, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "pawl.metadata" (list . "-uninstall") }}
  annotations: {{ toJson $hook }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "pawl.name" . }}-uninstall }
subjects:
  - { kind: ServiceAccount, name: {{ $account }} }
---
apiVersion: batch/v1
kind: Job
{{ include "pawl.metadata" (list . "-uninstall") }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1") $hook | toJson }}
spec:
  # If Helm gives up, the Job must not linger and delete the pods of a later installation.
  activeDeadlineSeconds: {{ include "pawl.grace" .Values.podWorkers | add 200 }}
  template:
    {{- include "pawl.jobPod" (dict "root" . "command" "uninstall" "args" $args "account" $account) | nindent 4 }}
{{- end }}
