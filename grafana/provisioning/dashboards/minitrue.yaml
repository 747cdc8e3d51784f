apiVersion: 1

providers:
  - name: MiniTrue
    type: file
    allowUiUpdates: false
    options:
      # compose.demo.yaml mounts grafana/dashboards here.
      path: /var/lib/grafana/dashboards
