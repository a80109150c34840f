# Builds a distroless image with the static kaasd binary. KAASD_IMAGE selects its defaults.
# "--target sync" builds the image of kaasd-sync instead, and "--target compat" one that
# stands in for Kafka's images.

# A label cannot read internal/version/VERSION, so a test keeps this default equal to it.
ARG VERSION=0.15.0

FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
# This precedes the arguments, so that all platforms and versions share it.
RUN go mod download
COPY . .
# No defaults: in BuildKit they would override the values of --platform.
ARG TARGETOS
ARG TARGETARCH
ARG VERSION
ARG REVISION=
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
      -ldflags "-s -w -X main.version=$VERSION -X main.revision=$REVISION" -o /out/usr/bin/kaasd ./cmd/kaasd \
 && mkdir -p /out/etc/kaasd
# A new named volume gets the mode of its mount point, so these are writable by any user.
# /srv/kaasd is for the files of "kaasd init". All but the first two are where Kafka's images keep their data.
RUN for dir in /var/lib/kaasd /srv/kaasd /var/lib/kafka /var/lib/kafka/data /bitnami /bitnami/kafka /bitnami/kafka/data \
      /kafka /kafka/data /tmp /tmp/kraft-combined-logs /tmp/kafka-logs; do \
      mkdir -p "/out$dir" && chmod 1777 "/out$dir" || exit 1; \
    done

FROM build AS build-sync
ARG TARGETOS
ARG TARGETARCH
ARG VERSION
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
      -ldflags "-s -w -X main.version=$VERSION" -o /kaasd-sync ./cmd/kaasd-sync

FROM gcr.io/distroless/static-debian13:nonroot AS sync
ARG VERSION
ARG REVISION=
ARG SOURCE=
LABEL org.opencontainers.image.title="kaasd-sync" \
      org.opencontainers.image.description="Writes kaasd's credentials from KafkaUser resources" \
      org.opencontainers.image.source="$SOURCE" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build-sync /kaasd-sync /usr/bin/kaasd-sync
USER 65532:65532
ENTRYPOINT ["/usr/bin/kaasd-sync"]

FROM --platform=$BUILDPLATFORM docker.io/library/debian:12-slim AS maven
RUN apt-get update && apt-get install -y --no-install-recommends maven
COPY deploy/image/compat/pom.xml /src/
# Each POM names the license of its jar.
RUN mvn -q -B -f /src/pom.xml dependency:copy-dependencies -DincludeScope=runtime -Dmdep.copyPom -DoutputDirectory=/kafka/libs \
 && mkdir /kafka/licenses && mv /kafka/libs/*.pom /kafka/licenses/

# Health checks and init containers of Kafka's images use these programs.
FROM docker.io/library/debian:12-slim AS java
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl default-jre-headless netcat-openbsd procps unzip wget \
 && rm -rf /var/lib/apt/lists/*

FROM java AS compat
ARG VERSION
ARG REVISION=
ARG SOURCE=
LABEL org.opencontainers.image.title="kaasd-compat" \
      org.opencontainers.image.description="kaasd with Apache Kafka's command-line tools and the entry points of Kafka's images" \
      org.opencontainers.image.source="$SOURCE" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"
COPY --from=maven /kafka/ /opt/kafka/
COPY --from=build /out/ /
COPY deploy/image/compat/ /usr/lib/kaasd/
RUN /usr/lib/kaasd/install.sh
# The user ID of the Apache and Confluent images, so that their host directories stay writable.
USER 1000:1000
ENV KAASD_IMAGE=compat KAFKA_HOME=/opt/kafka LANG=C.UTF-8 PATH=/opt/kafka/bin:$PATH
WORKDIR /home/appuser
VOLUME /var/lib/kaasd
EXPOSE 9092 9404
# No HEALTHCHECK: init and client containers use this image too, and run no broker.
ENTRYPOINT ["/usr/lib/kaasd/bin/entrypoint.sh"]
CMD ["/etc/kafka/docker/run"]

FROM gcr.io/distroless/static-debian13:nonroot
ARG VERSION
ARG REVISION=
ARG SOURCE=
LABEL org.opencontainers.image.title="kaasd" \
      org.opencontainers.image.description="Kafka-compatible broker built around client quotas" \
      org.opencontainers.image.source="$SOURCE" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build --chown=65532:65532 /out/ /
USER 65532:65532
ENV KAASD_IMAGE=true
WORKDIR /var/lib/kaasd
VOLUME /var/lib/kaasd
EXPOSE 9092 9404
HEALTHCHECK --interval=10s --timeout=3s --start-period=2s --retries=3 CMD ["/usr/bin/kaasd", "health"]
ENTRYPOINT ["/usr/bin/kaasd"]
CMD ["start"]
