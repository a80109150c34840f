package limit

import "testing"

func TestTenantsLeaveAQuarterOfTheBudget(t *testing.T) {
	const budget = 16 * mib
	var used int64
	for i := range 1000 {
		part := TenantPart(budget, used)
		if i <= 8 && part != mib || i <= 20 && part < 16<<10 {
			t.Errorf("after %d tenants have filled their parts, the next gets %d bytes", i, part)
		}
		used += part
	}
	if used > 12*mib {
		t.Errorf("tenants hold %d bytes, want at most 12 MiB", used)
	}
	if got := TenantPart(budget, 2*budget); got != 0 {
		t.Errorf("got %d bytes of an overdrawn budget, want 0", got)
	}
}
