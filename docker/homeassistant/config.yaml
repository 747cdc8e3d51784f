name: MiniTrue
version: v0.2.0
slug: minitrue
description: Keeps every reading of your sensors, and draws it
url: https://github.com/minitrue/minitrue
arch: [aarch64, amd64]
startup: services
timeout: 60
services: ["mqtt:want"]
map: [addon_config, "share:rw"]

ingress: true
ingress_port: 8080
panel_icon: mdi:chart-line
ports:
  8080/tcp: null

# The node runs on during a backup. The backup gets a snapshot in place of the live folder.
backup_pre: /usr/bin/minitrue add-on save
backup_exclude: [live, token]

options: {}
schema:
  password: password?
  retention: match(^(0|[0-9]+[dwy])$)?
