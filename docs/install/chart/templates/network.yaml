{{- $name := include "pawl.name" . }}
{{- if (.Values.ingress).enabled }}
{{- $ingress := .Values.ingress }}
{{- $host := required "ingress.host is required" $ingress.host | quote }}
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "pawl.metadata" (list . "") }}
  {{- with $ingress.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ $host }}]
      {{- with $ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ $host }}
      http:
        paths:
          - { path: /, pathType: Prefix, backend: { service: { name: {{ $name }}-api, port: { name: https } } } }
{{- end }}
{{- if (.Values.networkPolicy).enabled }}
{{- $apps := list $name (print $name "-setup") }}
{{- range $suffix, $_ := include "pawl.workers" . | fromYaml }}{{ $apps = append $apps (print $name $suffix) }}{{ end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "pawl.metadata" (list . "") }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7600, protocol: TCP }]
      from:
        - podSelector: { matchLabels: { app: {{ $name }} } }
    - ports: [{ port: 7500, protocol: TCP }]
      from:
        - podSelector: { matchExpressions: [{ key: app, operator: In, values: {{ toJson $apps }} }] }
        {{- range .Values.networkPolicy.from }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
