{{- $name := include "minitrue.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "minitrue.labels" . }}
spec:
  type: {{ .Values.service.type }}
  sessionAffinity: ClientIP # an MQTT session belongs to its node
  selector: {{ include "minitrue.labels" . }}
  ports:
    - {name: http, port: 8080}
    - {name: mqtt, port: 1883}
---
# Nodes find each other by these names, before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{ include "minitrue.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "minitrue.labels" . }}
  ports:
    - {name: gossip, port: 9000}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{ include "minitrue.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "minitrue.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/instance: {{ .Release.Name | quote }}
    - from: {{ toJson .Values.networkPolicy.clients }}
      ports: [{port: 8080}, {port: 1883}]
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-monitor
data:
  username: {{ b64enc "admin" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.serviceMonitor.labels }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ include "minitrue.labels" . }}
  endpoints:
    - port: http
      basicAuth:
        username: {name: {{ $name }}-monitor, key: username}
        password: {name: {{ include "minitrue.secret" . }}, key: password}
{{- end }}
