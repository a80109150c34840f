// Package image builds the plain and the compat image, and runs them with Podman, in a store of its own.
// An ordinary user runs them in a user namespace, which needs a range in /etc/subuid and /etc/subgid.
//
// No registry is used. By default the base image is BusyBox with this machine's bash, Java and
// cached jars, so the Dockerfile's apt-get and Maven steps do nothing. With SOAK=1 it is built
// from Debian packages, every step runs, and Testcontainers' Kafka modules start the image.
package image
