# A node and its tool in an image with nothing else: no shell, no libraries, no root.
#
#   docker build -f docker/Dockerfile -t minitrue .
#   docker run -e MINITRUE_PASSWORD=secret -p 8080:8080 -p 1883:1883 -v minitrue:/data minitrue
#
# Clients log in as admin with that password, by HTTP and MQTT. docs/secure.md has more users.

FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -tags gcs -trimpath -ldflags "-s -w" -o /out/ ./cmd/minitrue ./cmd/minitruectl \
 && mkdir /out/data /out/tmp

FROM scratch
# For TLS to an outside broker.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/minitrue /out/minitruectl /usr/bin/
# A new volume takes the owner of the folder that it covers.
COPY --from=build --chown=65532:65532 /out/data /data
COPY --from=build --chown=65532:65532 /out/tmp /tmp
USER 65532:65532
VOLUME /data
# HTTP, MQTT, gossip between nodes.
EXPOSE 8080 1883 9000
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --start-interval=1s \
  CMD ["/usr/bin/minitruectl", "health", "--url", "http://127.0.0.1:8080"]
# Flags of `docker run` come after these, and win.
ENTRYPOINT ["/usr/bin/minitrue", "--listen", "0.0.0.0", "--data-dir", "/data"]
