GO       ?= go
VERSION  ?= $(shell cat internal/version/VERSION)
REVISION ?= $(shell git rev-parse --short HEAD 2>/dev/null)
LDFLAGS  := -s -w -X main.version=$(VERSION)
SBOM     := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
VULN     := golang.org/x/vuln/cmd/govulncheck@v1.11.0

# "make lint" runs vet. With fewer collections, the compiler and the linker take a sixth less CPU.
# The tests keep the default GOGC, and share compiled packages with "go run". The slowest start first.
QUICK    := -vet=off -toolexec 'env GOGC=400'

# $(call docker,NAME): builds an image with the tags "latest" and the version, which cannot contain "+".
# The Dockerfile needs BuildKit, which is the default only from Docker Engine 23.
docker = DOCKER_BUILDKIT=1 docker build -t $(1):latest $(if $(VERSION),-t $(1):$(subst +,_,$(VERSION))) --build-arg VERSION=$(VERSION) --build-arg REVISION=$(REVISION)

.PHONY: build version test race lint fuzz vulncheck bench bench-compare bench-cluster bench-model cluster e2e soak soak-long install dist image image-compat image-sync sbom licences clean

build:  ; CGO_ENABLED=0 $(GO) build -trimpath -ldflags '$(LDFLAGS)' -o dist/kaasd ./cmd/kaasd
version: ; @echo $(VERSION)
test:   ; $(GO) test $(QUICK) -timeout 30m ./test/integration ./internal/cli ./...
race:   ; GO=$(GO) scripts/race.sh
lint:   ; scripts/lint.sh
fuzz:   ; scripts/fuzz.sh 30s
vulncheck: ; $(GO) run $(VULN) ./...
bench:  ; $(GO) test -run '^$$' -bench . -benchmem ./...
bench-compare: build ; scripts/install.sh && KAASD_BINARY=$(CURDIR)/dist/kaasd $(GO) test -C test/bench/compare -tags e2e -bench Compare -benchtime 1x -timeout 0 -v -args $(ARGS)
bench-model: ; $(GO) test -C test/bench/cluster/model -tags e2e,synctests -run Workloads -cpu 1 -timeout 0 -v $(ARGS)
bench-cluster: build $(if $(ARGS),,bench-model) ; scripts/install-stores.sh etcd minio && KAASD_BINARY=$(CURDIR)/dist/kaasd $(GO) test -C test/bench/cluster -tags e2e -bench . -benchtime 1x -timeout 0 $(ARGS)
cluster: build ; scripts/install-stores.sh etcd minio && CGO_ENABLED=0 $(GO) build -trimpath -o dist/localcluster ./test/localcluster && exec dist/localcluster -- --quota-model=kafka $(ARGS)
e2e:    build ; scripts/e2e.sh
soak:   build ; SOAK=1 scripts/soak.sh
soak-long: build ; SOAK=long scripts/soak.sh
install: ; CGO_ENABLED=0 $(GO) install -trimpath -ldflags '$(LDFLAGS)' ./cmd/kaasd
dist:   ; VERSION=$(VERSION) scripts/dist.sh
image:  ; $(call docker,kaasd) .
image-compat: ; $(call docker,kaasd-compat) --target compat .
image-sync: ; $(call docker,kaasd-sync) --target sync .
sbom:   build ; $(GO) run $(SBOM) bin -json -licenses -std -version '$(VERSION)' -output dist/kaasd.cdx.json dist/kaasd
licences: ; $(GO) run ./scripts/licences
clean:  ; rm -rf dist .cache
