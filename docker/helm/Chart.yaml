apiVersion: v2
name: minitrue
description: A clustered time-series store for sensors that speaks Prometheus and MQTT
version: 0.2.0
appVersion: v0.2.0
home: https://github.com/minitrue/minitrue
