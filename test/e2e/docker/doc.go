// Package docker runs the images and compose files on Debian's Docker Engine, and the deb in a
// container with systemd. It also runs "make publish" against Debian's registry.
//
// Each test starts its own engine in a sandbox (see kaasd/test/harness/sandbox). The sandbox has
// its own loopback, so the tests use the ports of the installation guide. It reaches no public registry,
// so every image but kaasd's is a stand-in, made of a Debian root and this machine's programs.
//
// The soak runs them in three parts:
//
//   - docker builds the three images, and runs each file in deploy/compose and the guides' commands
//     for containers, including TLS, a restore and a bucket.
//   - publish pushes with TLS and a password, and then uses the pulled image and chart.
//   - systemd runs the guides' commands on the deb, with a crash, a reboot, a removal, and an upgrade
//     from harness.NewestRelease.
//
// Docker's warning about IPv6 is harmless.
//
// The tests need SOAK=1, Linux, root and scripts/install-soak.sh.
package docker
