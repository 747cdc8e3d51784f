{{- $name := include "minitrue.name" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "minitrue.labels" . }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The first seed founds the cluster when it has reached the other seeds. So all start at once.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "minitrue.labels" . }}
  template:
    metadata:
      labels: {{ include "minitrue.labels" . }}
      annotations:
        checksum/config: {{ toYaml .Values.config | sha256sum }}
    spec:
      {{- include "minitrue.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 120
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "minitrue.labels" . }}
      containers:
        - name: minitrue
          {{- include "minitrue.container" . | nindent 10 }}
            - name: MINITRUE_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: {{ include "minitrue.secret" . }}, key: cluster-key}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          args:
            - --config=/etc/minitrue/minitrue.yml
            - --node-id=$(POD)
            - --advertise=$(IP) # the name of a new pod is unknown or stale for a while
            - --port=8080 # otherwise the number in the name would move the ports
            {{- range until (min 3 .Values.replicas | int) }}
            - --seeds={{ $name }}-{{ . }}.{{ $name }}-nodes:9000
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: mqtt, containerPort: 1883}
          # A node is healthy while it replays its log, so a long start is not cut short.
          livenessProbe: {httpGet: {path: /-/healthy, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /-/ready, port: http}, timeoutSeconds: 5, periodSeconds: 3}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/minitrue}
      volumes:
        - {name: config, secret: {secretName: {{ $name }}-config}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: {{ .Values.storage.size }}
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "minitrue.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "minitrue.labels" . }}
