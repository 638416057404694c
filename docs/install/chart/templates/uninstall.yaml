{{- /*
Deletes the jobs' pods and clears their finalizers, once the workers have lost the right to create more.
`kubectl apply` would run this hook at once. `lookup` returns nothing under `helm template`, which leaves the hook out.
*/}}
{{- if and .Values.templates (lookup "v1" "ServiceAccount" .Release.Namespace "") }}
{{- $name := print .Release.Name "-uninstall" }}
{{- $hook := dict "helm.sh/hook" "post-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{ include "pawl.podAccess" (dict "root" . "suffix" "-uninstall" "annotations" $hook "rules" (dict "pods" "get, list, patch, delete")) }}
---
apiVersion: batch/v1
kind: Job
{{ include "pawl.metadata" (list . "-uninstall") }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1") $hook | toJson }}
spec:
  template:
    spec:
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      {{- include "pawl.pod" . | nindent 6 }}
      containers:
        - name: remove-pods
          args: [worker, remove-pods, --kubernetes-templates=/etc/pawl/templates.json, --kubernetes-pool={{ include "pawl.pool" . }}]
          {{- include "pawl.jobContainer" . | nindent 10 }}
          volumeMounts:
            - { name: templates, mountPath: /etc/pawl, readOnly: true }
      volumes:
        - { name: templates, configMap: { name: {{ $name }} } }
{{- end }}
