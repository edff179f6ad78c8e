{{/*
A pod template. Takes a dict with:
  root       the chart's context
  name       the name of the workload
  component  the name by which `secrets` and `mounts` refer to it
  own        its values, which override `pods`
  command    the container's command
  env        optional: environment variables that values cannot override
  claims     optional: directory below /var/lib/gatehouse → claim to mount there
  job        optional: true if the pod runs to completion
*/}}
{{- define "gatehouse.pod" -}}
{{- $values := .root.Values -}}
{{- $pod := deepCopy $values.pods -}}
{{- range $key, $value := .own }}{{ $_ := set $pod $key $value }}{{ end -}}
{{- $isWeb := eq .component "web" -}}
{{- $configuration := include "gatehouse.configuration" . | fromJson -}}
metadata:
  labels:
    {{- include "gatehouse.selector" . | nindent 4 }}
    {{- with $pod.labels }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- with $pod.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- /* The migration runs before Helm creates the service account. */}}
  {{- if not (and $values.serviceAccount.create (eq .component "migrate")) }}
  {{- $account := $values.serviceAccount.name | default (include "gatehouse.fullname" .root) }}
  {{- if eq .component "signer" }}{{ $account = include "gatehouse.signerAccount" .root | default $account }}{{ end }}
  serviceAccountName: {{ $account }}
  {{- end }}
  automountServiceAccountToken: {{ and (has .component (list "worker" "background")) ($values.serviceAccount.mountToken | default false) }}
  enableServiceLinks: false
  terminationGracePeriodSeconds: 45
  {{- if .job }}
  restartPolicy: Never
  {{- else }}
  topologySpreadConstraints:
    {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "gatehouse.selector" $ | nindent 10 }}
    {{- end }}
  {{- end }}
  {{- range $key, $value := pick $pod "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
  {{- if $value }}{{ dict $key $value | toYaml | nindent 2 }}{{ end }}
  {{- end }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . }}
    {{- end }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    seccompProfile: {type: RuntimeDefault}
    fsGroupChangePolicy: OnRootMismatch
    {{- with $pod.securityContext }}{{ toYaml . | nindent 4 }}{{ end }}
  containers:
    - name: {{ .component }}
      {{- with $values.image }}
      image: "{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.root.Chart.AppVersion }}{{ end }}"
      imagePullPolicy: {{ .pullPolicy }}
      {{- end }}
      command: {{- toYaml .command | nindent 8 }}
      env:
        {{- toYaml $configuration.env | nindent 8 }}
        {{- if not (or $isWeb .job) }}
        - name: LIVENESS_FILE
          value: /run/gatehouse/liveness
        {{- end }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      resources: {{- toYaml $pod.resources | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      {{- if $isWeb }}
      {{- include "gatehouse.webProbes" $pod | nindent 6 }}
      {{- else if not .job }}
      {{- include "gatehouse.heartbeatProbes" $pod | nindent 6 }}
      {{- end }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: run, mountPath: /run/gatehouse}
        {{- toYaml $configuration.mounts | nindent 8 }}
  volumes:
    - name: tmp
      emptyDir: {sizeLimit: {{ $pod.scratchSize | quote }}}
    {{- /* Heartbeats are in memory, so that a slow or full disk does not look like a hang. */}}
    - name: run
      emptyDir: {medium: Memory, sizeLimit: 8Mi}
    {{- toYaml $configuration.volumes | nindent 4 }}
{{- end }}

{{- define "gatehouse.webProbes" -}}
ports:
  - {name: http, containerPort: 8000}
startupProbe:
  httpGet: {path: /livez, port: http}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 150
readinessProbe:
  httpGet: {path: /readyz/web, port: http}
  periodSeconds: 10
  timeoutSeconds: 8
livenessProbe:
  httpGet: {path: /livez, port: http}
  periodSeconds: 15
  timeoutSeconds: 10
  failureThreshold: {{ max 1 (div .hangSeconds 15) }}
{{- /* Keep serving until the ingress controller has removed the pod. */}}
lifecycle:
  preStop:
    exec: {command: [sleep, "10"]}
{{- end }}

{{- define "gatehouse.heartbeatProbes" -}}
{{- $command := list "python" "-m" "common.liveness" (int .hangSeconds | toString) | toJson -}}
startupProbe:
  exec: {command: {{ $command }}}
  periodSeconds: 3
  timeoutSeconds: 10
  failureThreshold: 100
livenessProbe:
  exec: {command: {{ $command }}}
  periodSeconds: 20
  timeoutSeconds: 10
  failureThreshold: 2
{{- end }}
