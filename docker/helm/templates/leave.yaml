{{- $name := include "minitrue.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" .Values.previousReplicas }}
{{- /* With 0 replicas, the cluster only pauses. */}}
{{- if and (gt (int .Values.replicas) 0) (gt (int $running) (int .Values.replicas)) }}
# Nodes hand their data over before their pods go.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-leave
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
    spec:
      {{- include "minitrue.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: leave
          {{- include "minitrue.container" . | nindent 10 }}
          command: [/usr/bin/minitruectl, ring, leave, --wait, --ignore-unknown]
          args:
            - --url=http://{{ $name }}-0.{{ $name }}-nodes:8080
            {{- range untilStep (int .Values.replicas) (int $running) 1 }}
            - {{ $name }}-{{ . }}
            {{- end }}
{{- end }}
