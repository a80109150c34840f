GO       ?= go
VERSION  ?= $(shell cat internal/version/VERSION)
REVISION ?= $(shell git rev-parse --short HEAD 2>/dev/null)
LDFLAGS  := -s -w -X main.version=$(VERSION)
SBOM     := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

# With one set of flags, all targets but "race" share compiled packages. "make lint" runs vet.
# The linker drops debug information, which costs a fifth of the compiler's time.
export GOFLAGS     := $(shell $(GO) env GOFLAGS 2>/dev/null) -trimpath -vet=off -gcflags=all=-dwarf=false
export CGO_ENABLED := 0

# With fewer collections, the compiler takes a sixth less CPU. The programs keep the default GOGC.
QUICK    := -toolexec 'env GOGC=400'

# "make test" leaves the packages that link a whole broker or Kubernetes to "make integration". It keeps
# kaasdtest, whose short tests start a broker and throttle a real client.
# With -e, a package that does not load is listed all the same, and then fails its target.
PACKAGES  = $(shell $(GO) list -e -find ./...)
HEAVY    := $(foreach name,broker cli kube provision,kaasd/internal/$(name) kaasd/internal/$(name)/%)
UNIT      = $(filter-out $(HEAVY),$(filter kaasd/internal kaasd/internal/% kaasd/kaasdtest,$(PACKAGES)))

# $(call docker,NAME): builds an image with the tags "latest" and the version, which cannot contain "+".
# The Dockerfile needs BuildKit, which is the default only from Docker Engine 23.
docker = DOCKER_BUILDKIT=1 docker build -t $(1):latest $(if $(VERSION),-t $(1):$(subst +,_,$(VERSION))) --build-arg VERSION=$(VERSION) --build-arg REVISION=$(REVISION)

.PHONY: build demo docs tools version test integration smoke race lint fuzz vulncheck bench bench-compare bench-durable bench-cluster bench-model cluster e2e soak soak-long install dist publish image image-compat image-sync sbom licences clean

build:  ; $(GO) build $(QUICK) -ldflags '$(LDFLAGS)' -o dist/kaasd ./cmd/kaasd
demo:   ; $(GO) run $(QUICK) -tags nocluster ./cmd/kaasd demo
docs:   ; $(GO) test $(QUICK) -run ReferenceIsUpToDate ./internal ./internal/admin ./internal/config -rewrite
version: ; @echo $(VERSION)
# The slowest packages start first.
test:   ; $(GO) test $(QUICK) -timeout 30m kaasd/internal/handlers/fetch kaasd/internal/handlers $(UNIT)
integration: ; $(GO) test $(QUICK) -timeout 30m kaasd/test/integration kaasd/internal/cli $(filter-out $(UNIT),$(PACKAGES))
smoke:  build
	scripts/install.sh smoke && scripts/clients/build.sh
	VERSIONS=4.4.0 PROBE_SECONDS=0 scripts/kafka-configs.sh
	scripts/smoke.sh --only java-4.4,librdkafka
race:   ; GO=$(GO) scripts/race.sh
lint:   ; scripts/lint.sh
fuzz:   ; scripts/fuzz.sh 30s
vulncheck: ; scripts/vulncheck.sh $(ARCHIVES)
bench:  ; $(GO) test -run '^$$' -bench . -benchmem ./...
bench-compare: build ; scripts/install.sh && KAASD_BINARY=$(CURDIR)/dist/kaasd $(GO) test -C test/bench/compare -tags e2e -bench Compare -benchtime 1x -timeout 0 -v -args $(ARGS)
bench-durable: build ; scripts/install.sh && KAASD_BINARY=$(CURDIR)/dist/kaasd $(GO) test -C test/bench/compare -tags e2e -bench Durable -benchtime 1x -timeout 0 -v -args $(ARGS)
bench-model: ; $(GO) test -C test/bench/cluster/model -tags e2e,synctests -run Workloads -cpu 1 -timeout 0 -v $(ARGS)
bench-cluster: build $(if $(ARGS),,bench-model) ; scripts/install-stores.sh etcd minio && KAASD_BINARY=$(CURDIR)/dist/kaasd $(GO) test -C test/bench/cluster -tags e2e -bench . -benchtime 1x -timeout 0 $(ARGS)
cluster: build ; scripts/install-stores.sh etcd minio && $(GO) build -o dist/localcluster ./test/localcluster && exec dist/localcluster $(if $(ETCD_MEMBERS),-etcd $(ETCD_MEMBERS)) -- --quota-model=kafka $(ARGS)
tools:  ; export GOGC=400 && scripts/install.sh && scripts/clients/build.sh
e2e:    build ; scripts/e2e.sh
soak:   build ; SOAK=1 scripts/soak.sh
soak-long: build ; SOAK=long scripts/soak.sh
install: ; $(GO) install -ldflags '$(LDFLAGS)' ./cmd/kaasd
dist:   ; VERSION=$(VERSION) scripts/dist.sh
publish: ; VERSION=$(VERSION) REVISION=$(REVISION) scripts/publish.sh
image:  ; $(call docker,kaasd) .
image-compat: ; $(call docker,kaasd-compat) --target compat .
image-sync: ; $(call docker,kaasd-sync) --target sync .
sbom:   build ; $(GO) run $(SBOM) bin -json -licenses -std -version '$(VERSION)' -output dist/kaasd.cdx.json dist/kaasd
licences: ; $(GO) run ./scripts/licences
clean:  ; rm -rf dist .cache
