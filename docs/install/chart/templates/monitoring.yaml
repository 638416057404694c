{{- $name := include "pawl.name" . }}
{{- $labels := include "pawl.overlay" (list .Values.commonLabels .Values.monitoring.labels) | fromYaml }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" $labels | toJson }}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ $metadata }}
spec:
  selector:
    matchLabels: { app: {{ $name }} }
  endpoints:
    # Only the headless Service has this port, and it also lists members that aren't ready.
    - port: api
      scheme: https
      interval: 15s
      authorization:
        credentials: { name: {{ $name }}-metrics-token, key: token }
      tlsConfig:
        serverName: localhost # Every member's certificate has this name.
        ca:
          secret: { name: {{ include "pawl.secret" . }}, key: ca.pem }
      # The rules expect one job for each cluster, with a name that starts with "pawl".
      relabelings:
        - { action: replace, targetLabel: job, replacement: pawl/{{ .Release.Namespace }}/{{ $name }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ $metadata }}
spec:
  {{- .Files.Get "rules.yaml" | nindent 2 }}
{{- end }}
