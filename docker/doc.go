// Package docker has the ways to install a node. Its only code is the tests that run them.
//
//	packaging           .deb and .rpm
//	release             the image and the SBOM of a release
//	Dockerfile          an image from source
//	compose.yaml        one node for a home, or three for a hall
//	compose.demo.yaml   a node among Mosquitto, Prometheus, Grafana and simulated sensors
//	homeassistant       the add-on
//	helm                the chart for Kubernetes
package docker
