package accessapi

import (
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// editor changes ACLs or credentials in one run of a metadata plan.
type editor struct {
	*metadata.Image                // of the draft
	tenant          *stored.Tenant // nil for a client with Alter on the cluster
	add             func(...metadata.Change) error
}

// newEditor returns the client's editor for a draft. admin is the result of AuthorizeAdmin.
func newEditor(c *request.Call, d *metadata.Draft, admin *stored.Tenant) (*editor, error) {
	if admin == nil {
		return &editor{Image: &d.Image, add: d.Add}, nil
	}
	t, err := c.TenantClient().Administered(&d.Image, kafka.OpAlter)
	if err != nil {
		return nil, err
	}
	return &editor{Image: &d.Image, tenant: t, add: d.For(t).Add}, nil
}

// editEach is like Call.UpdateEach, but gives plan an editor instead of the draft.
func editEach(c *request.Call, errs []error, admin *stored.Tenant, plan func(e *editor, i int) error) {
	var (
		draft  *metadata.Draft
		e      *editor
		denied error
	)
	c.UpdateEach(errs, false, func(d *metadata.Draft, i int) error {
		if d != draft {
			draft = d
			e, denied = newEditor(c, d, admin)
		}
		if denied != nil {
			return denied
		}
		return plan(e, i)
	})
}
