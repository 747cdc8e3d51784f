{{- $name := include "minitrue.name" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-config
  labels: {{ include "minitrue.labels" . }}
data:
  minitrue.yml: {{ toYaml .Values.config | b64enc }}
{{- if not .Values.existingSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "minitrue.labels" . }}
  annotations:
    helm.sh/resource-policy: keep # like the volumes
data:
  password: {{ dig "data" "password" (randAlphaNum 24 | b64enc) $old }}
  cluster-key: {{ dig "data" "cluster-key" (randAlphaNum 48 | b64enc) $old }}
{{- end }}
