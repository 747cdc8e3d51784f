{{- define "minitrue.name" -}}
{{ ternary .Release.Name (printf "%s-minitrue" .Release.Name) (contains "minitrue" .Release.Name) | trunc 50 | trimSuffix "-" }}
{{- end }}

{{- define "minitrue.secret" -}}
{{ .Values.existingSecret | default (include "minitrue.name" .) }}
{{- end }}

{{- define "minitrue.labels" -}}
{app.kubernetes.io/name: minitrue, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "minitrue.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* It ends within env, so that more variables can follow. */}}
{{- define "minitrue.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
env:
  - name: MINITRUE_PASSWORD
    valueFrom:
      secretKeyRef: {name: {{ include "minitrue.secret" . }}, key: password}
{{- end }}
