VERSION   ?= $(shell git describe --tags --always --dirty)
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64

# A release for this machine; GOOS and GOARCH choose another one.
ABOUT = github.com/minitrue/minitrue/cmd/internal/version
BUILD = CGO_ENABLED=0 go build -trimpath -buildvcs=false -tags gcs -ldflags "-s -w -X $(ABOUT).number=$(VERSION) \
	-X $(ABOUT).commit=$(shell git rev-parse --short=12 HEAD) -X $(ABOUT).date=$(shell git log -1 --format=%cs)"
TAR   = tar -c --sort=name --mtime=@0 --mode=u=rwX,go=rX --owner=0 --group=0 --numeric-owner

help: ## list what make can do
	@awk -F ':.*## ' '/^[a-z]+:.*## / {printf "%-8s %s\n", $$1, $$2}' Makefile

build: ## make the programs in bin/
	go build -trimpath -o bin/ ./cmd/...

test: ## run the tests
	go test -timeout 30m ./...

lint: ## check format, go.mod and common mistakes
	test -z "$$(gofmt -l . | tee /dev/stderr)"
	go mod tidy -diff
	go mod tidy -C .ci/prometheus -diff
	go mod tidy -C docker/release -diff
	go vet -stdmethods=false -tags gcs ./... # stdmethods takes Seek of chunk iterators for io.Seeker's
	go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 ./...

bench: ## run the benchmarks of all packages
	go test -run '^$$' -bench . ./...

release: ## make archives, packages, images, the chart, an SBOM and checksums, in dist/
	rm -rf dist
	$(BUILD) -o dist/here/ ./cmd/minitrue ./cmd/minitruectl
	set -e; for platform in $(PLATFORMS); do \
		name=minitrue-$(VERSION)-$$(echo $$platform | tr / -); \
		mkdir -p dist/$$name; \
		cp LICENSE README.md CHANGELOG.md dist/$$name; \
		GOOS=$${platform%/*} GOARCH=$${platform#*/} $(BUILD) -o dist/$$name/ ./cmd/minitrue ./cmd/minitruectl; \
		case $$platform in linux/*) docker/packaging/pack.sh dist/$$name $${platform#*/} $(VERSION) dist dist/here;; esac; \
		$(TAR) -C dist -f dist/$$name.tar.gz -I 'gzip -n' $$name; \
	done
	go run -C docker/release . "$(CURDIR)/dist" $(VERSION) $(shell git log -1 --format=%ct)
	$(TAR) -C dist/minitrue-$(VERSION)-oci -f dist/minitrue-$(VERSION)-oci.tar .
	$(TAR) -C docker -f dist/minitrue-$(VERSION)-chart.tgz -I 'gzip -n' --transform s/^helm/minitrue/ helm
	rm -r dist/*/
	cd dist && LC_ALL=C sh -c 'sha256sum minitrue*' >SHA256SUMS

.PHONY: help build test lint bench release
