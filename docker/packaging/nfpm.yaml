# The content of the .deb and the .rpm. pack.sh fills in the variables.
name: minitrue
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: database
priority: optional
maintainer: MiniTrue <https://github.com/minitrue/minitrue/issues>
homepage: https://github.com/minitrue/minitrue
license: Apache-2.0
description: |-
  Time-series store for sensors
  It takes readings by MQTT, Prometheus remote_write, InfluxDB lines and
  OpenTelemetry, and answers PromQL, Grafana and a web page of its own.
# Each file has its mode here, so that the umask of whoever builds does not matter.
contents:
  - {src: "${PROGRAMS}/minitrue", dst: /usr/bin/minitrue, expand: true, file_info: {mode: 0o755}}
  - {src: "${PROGRAMS}/minitruectl", dst: /usr/bin/minitruectl, expand: true, file_info: {mode: 0o755}}
  - {src: docker/packaging/minitrue.service, dst: /usr/lib/systemd/system/minitrue.service, file_info: &readable {mode: 0o644}}
  - {src: docker/packaging/minitrue.yml, dst: /etc/minitrue/minitrue.yml, type: config|noreplace, file_info: {mode: 0o640, group: minitrue}}
  - {src: docker/packaging/minitrue.env, dst: /etc/minitrue/minitrue.env, type: config|noreplace, file_info: {mode: 0o600}}
  - {src: docs/minitrue.schema.json, dst: /usr/share/minitrue/minitrue.schema.json, file_info: *readable}
  - {dst: /var/lib/minitrue, type: dir, file_info: {mode: 0o750, owner: minitrue, group: minitrue}}
  - {src: "${PAGES}/man/*.1", dst: /usr/share/man/man1/, expand: true, file_info: *readable}
  - {src: "${PAGES}/bash/*", dst: /usr/share/bash-completion/completions/, expand: true, file_info: *readable}
  - {src: "${PAGES}/fish/*", dst: /usr/share/fish/vendor_completions.d/, expand: true, file_info: *readable}
  - {src: "${PAGES}/zsh/*", dst: /usr/share/zsh/vendor-completions/, expand: true, packager: deb, file_info: *readable}
  - {src: "${PAGES}/zsh/*", dst: /usr/share/zsh/site-functions/, expand: true, packager: rpm, file_info: *readable}
  - {src: LICENSE, dst: /usr/share/doc/minitrue/copyright, packager: deb, file_info: *readable}
  - {src: LICENSE, dst: /usr/share/licenses/minitrue/LICENSE, type: license, packager: rpm, file_info: *readable}
scripts:
  preinstall: docker/packaging/user.sh
overrides:
  deb:
    scripts:
      postinstall: docker/packaging/deb/postinst
      preremove: docker/packaging/deb/prerm
      postremove: docker/packaging/deb/postrm
  rpm:
    depends: [shadow-utils] # user.sh
    scripts:
      postinstall: docker/packaging/rpm/post
      preremove: docker/packaging/rpm/preun
      postremove: docker/packaging/rpm/postun
deb:
  predepends: [passwd] # user.sh runs before the files are there
rpm:
  buildhost: minitrue # the same on every machine
