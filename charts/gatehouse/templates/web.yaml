{{- $web := .Values.web }}
{{- /* Idle connections outlast those of the ingress controller, which would otherwise return 502. */}}
{{- $command := list "gunicorn" "portal.wsgi" "--bind=0.0.0.0:8000"
  "--worker-class=portal.server.worker.LongPollWorker"
  (printf "--workers=%d" (int $web.processes)) (printf "--threads=%d" (int $web.threads))
  "--preload" "--worker-tmp-dir=/run/gatehouse" "--no-control-socket" }}
{{- $workload := dict "root" . "name" "web" "component" "web" "own" $web "command" $command
  "env" (dict "WEB_THREADS" $web.threads) }}
{{- include "gatehouse.deployment" $workload }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "gatehouse.metadata" $workload | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "gatehouse.selector" $workload | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.service.port }}, targetPort: http}
{{- if .Values.ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "gatehouse.metadata" $workload | nindent 2 }}
  {{- with .Values.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - hosts: [{{ .Values.host | quote }}]
      {{- with .Values.ingress.tlsSecret }}
      secretName: {{ . }}
      {{- end }}
  rules:
    - host: {{ .Values.host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "gatehouse.fullname" . }}-web
                port: {name: http}
{{- end }}
