configuration:
  password:
    name: Password
    description: Grafana and the integration InfluxDB log in as admin with it. Without it, only the page in Home Assistant works.
  retention:
    name: Keep readings for
    description: Such as 90d or 2y. Without it, they stay for ever.
network:
  8080/tcp: HTTP, for Grafana and for imports from other machines
