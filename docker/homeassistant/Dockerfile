# The Supervisor builds this, and passes the version in config.yaml.
ARG BUILD_VERSION
FROM minitrue/minitrue:${BUILD_VERSION}
# Only root can read the options of an add-on.
USER 0:0
ENTRYPOINT ["/usr/bin/minitrue", "add-on"]
