# The deb and rpm packages. scripts/dist.sh sets the variables.
name: kaasd
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The kaasd maintainers
license: Apache-2.0
description: |
  Kafka-compatible broker built around client quotas
  One static binary runs the broker and administers its tenants, quotas and users.
contents:
  - {src: "${STAGE}/kaasd", dst: /usr/bin/kaasd, expand: true}
  - {src: "${STAGE}/man/*.1.gz", dst: /usr/share/man/man1/, expand: true}
  - {src: "${STAGE}/completions/kaasd.bash", dst: /usr/share/bash-completion/completions/kaasd, expand: true}
  - {src: "${STAGE}/completions/kaasd.fish", dst: /usr/share/fish/vendor_completions.d/kaasd.fish, expand: true}
  - {src: "${STAGE}/completions/kaasd.zsh", dst: /usr/share/zsh/vendor-completions/_kaasd, expand: true, packager: deb}
  - {src: "${STAGE}/completions/kaasd.zsh", dst: /usr/share/zsh/site-functions/_kaasd, expand: true, packager: rpm}
  - {src: "${STAGE}/LICENSE", dst: /usr/share/doc/kaasd/copyright, expand: true}
  - {src: "${STAGE}/THIRD-PARTY-LICENSES", dst: /usr/share/doc/kaasd/THIRD-PARTY-LICENSES, expand: true}
  - {src: deploy/package/kaasd.service, dst: /usr/lib/systemd/system/kaasd.service, file_info: {mode: 0644}}
  - {src: deploy/package/kaasd.yaml, dst: /etc/kaasd/kaasd.yaml, type: config|noreplace, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
overrides:
  deb:
    depends: [passwd, procps]
  rpm:
    depends: [/usr/sbin/useradd]
