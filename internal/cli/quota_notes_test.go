package cli

import "testing"

func TestOverlappingQuotasAreNamed(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	for _, quota := range []string{
		"--user-default produce=1MiB", "--user ann produce=2MiB", "--user bob fetch=3MiB", "--client-id-prefix cart- fetch=4MiB",
		"--client-id etl produce=5MiB", "--ip-default connection=10",
	} {
		b.must("quota set " + quota)
	}
	const shadowed = "the produce quota of client-id etl never applies, because user-default"
	b.want("quota describe", shadowed)
	b.want("quota describe --client-id etl", shadowed, `no fetch quota, but these can apply to its clients: user bob \(3 ?MiB/s\)\n`)
	b.want("quota describe --client-id cart-1", `no fetch quota, .* client-id-prefix cart- \(4`)
	b.want("quota describe --user eve", "no quotas", `user eve has no produce quota, .* user-default \(1`)
	b.wantWithout("quota describe --user ann", "no produce quota", "bob", "ip-default", "never applies")
	b.want("quota describe --ip 10.0.0.1", `no connection quota, .* ip-default \(10/s\)`)
	b.want("quota unset --user ann produce --dry-run", `2 MiB/s -> 1 MiB/s +\(from the default for users\)`, `user ann has no produce quota, .* user-default \(1`)

	b.wantWithout("quota export", "tenant")
	b.createTenant("shop", "--produce 1MiB")
	b.want("quota export", "the limits of 1 stored tenant are not listed")
}
