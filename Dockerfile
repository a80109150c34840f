# Builds a distroless image with the static kaasd binary and its default config.
# "--target sync" builds the image of kaasd-sync instead.
FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.26 AS build
# No defaults: in BuildKit they would override the values of --platform.
ARG TARGETOS
ARG TARGETARCH
ARG VERSION=
ARG REVISION=
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
      -ldflags "-s -w -X main.version=$VERSION -X main.revision=$REVISION" -o /out/usr/bin/kaasd ./cmd/kaasd \
 && mkdir -p /out/etc/kaasd \
 && cp deploy/image/kaasd.yaml /out/etc/kaasd/kaasd.yaml
# A new named volume gets the mode of its mount point, so these are writable by any user.
# All but the first are where Kafka's images keep their data.
RUN for dir in /var/lib/kaasd /var/lib/kafka /var/lib/kafka/data /bitnami /bitnami/kafka /bitnami/kafka/data \
      /kafka /kafka/data /tmp /tmp/kraft-combined-logs /tmp/kafka-logs; do \
      mkdir -p "/out$dir" && chmod 1777 "/out$dir" || exit 1; \
    done

FROM build AS build-sync
ARG TARGETOS
ARG TARGETARCH
ARG VERSION=
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath \
      -ldflags "-s -w -X main.version=$VERSION" -o /kaasd-sync ./cmd/kaasd-sync

FROM gcr.io/distroless/static-debian13:nonroot AS sync
ARG VERSION=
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

FROM gcr.io/distroless/static-debian13:nonroot
ARG VERSION=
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
ENV KAASD_CONFIG=/etc/kaasd/kaasd.yaml KAASD_IMAGE=true
WORKDIR /var/lib/kaasd
VOLUME /var/lib/kaasd
EXPOSE 9092 9404
HEALTHCHECK --interval=10s --timeout=3s --start-period=2s --retries=3 CMD ["/usr/bin/kaasd", "health"]
ENTRYPOINT ["/usr/bin/kaasd"]
CMD ["start"]
