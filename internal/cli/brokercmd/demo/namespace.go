package demo

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// teamTopic is the name that every team gives its topic.
const teamTopic = "orders"

// newTeam returns the user of a tenant with a namespace. Both have the same name.
func newTeam(name string) *user {
	u := newUser(name, "", 0)
	u.topic = teamTopic
	return u
}

// createNamespaces stores the keys that "kaasd tenant create NAME --namespace" does.
func (d *Demo) createNamespaces(ctx context.Context, operator *client.Cluster) error {
	var changes []tenantadmin.Change
	for _, team := range d.teams {
		t, err := tenantfile.WithDefaults(team.name, map[string]string{stored.KeyNamespace: "true"})
		if err != nil {
			return err
		}
		changes = append(changes, tenantadmin.Change{New: t})
	}
	// The credentials file already has the users.
	return tenantadmin.Apply(ctx, operator, changes, tenantadmin.Options{Adopt: true})
}

// Namespace is what one team has seen of the broker.
type Namespace struct {
	Tenant string   `json:"tenant"`
	Topics []string `json:"topics"`        // that the team lists
	Read   []string `json:"read"`          // all records of its topic
	Stored []string `json:"stored_topics"` // that the operator lists with the tenant's prefix
	OK     bool     `json:"ok"`
}

func orderOf(tenant string) string { return "order from " + tenant }

// Check returns an error unless the team has seen its own topic and record, and no other.
func (n Namespace) Check() error {
	isAlone := slices.Equal(n.Topics, []string{teamTopic}) && slices.Equal(n.Read, []string{orderOf(n.Tenant)})
	if !isAlone || !slices.Equal(n.Stored, []string{n.Tenant + "." + teamTopic}) {
		return fmt.Errorf("%s: listed %q and read %q, and the broker stores %q", n.Tenant, n.Topics, n.Read, n.Stored)
	}
	return nil
}

// VisitNamespaces lets each team write a record to the same topic name, and returns what each
// then sees. It may be called once.
func (d *Demo) VisitNamespaces(ctx context.Context) ([]Namespace, error) {
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	seen, err := d.visitNamespaces(limited)
	return seen, interrupted(ctx, err)
}

func (d *Demo) visitNamespaces(ctx context.Context) (seen []Namespace, err error) {
	for _, team := range d.teams {
		if err := team.writeOrder(ctx, d.Address); err != nil {
			return nil, fmt.Errorf("produce as %s: %w", team.name, err)
		}
	}
	all, err := d.carol.listTopics(ctx, d.Address)
	if err != nil {
		return nil, err
	}
	for _, team := range d.teams {
		n := Namespace{Tenant: team.name}
		n.Stored = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !strings.HasPrefix(name, team.name+".") })
		n.Topics, err = team.listTopics(ctx, d.Address)
		if err != nil {
			return nil, err
		}
		n.Read, err = team.readOrders(ctx, d.Address)
		if err != nil {
			return nil, fmt.Errorf("fetch as %s: %w", team.name, err)
		}
		n.OK = n.Check() == nil
		seen = append(seen, n)
	}
	return seen, nil
}

func (u *user) writeOrder(ctx context.Context, address string) error {
	c, err := u.dial(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.ProduceSync(ctx, &kgo.Record{Topic: u.topic, Value: []byte(orderOf(u.name))}).FirstErr()
}

// readOrders needs one fetch, because the topic is small and complete.
func (u *user) readOrders(ctx context.Context, address string) (values []string, err error) {
	c, err := u.dial(ctx, address, kgo.ConsumeTopics(u.topic))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	fetches := c.PollFetches(ctx)
	for _, r := range fetches.Records() {
		values = append(values, string(r.Value))
	}
	return values, fetches.Err()
}

func (u *user) listTopics(ctx context.Context, address string) (names []string, err error) {
	c, err := u.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	topics, err := c.Topics(ctx)
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names, err
}

// WriteNamespaces writes one row for each namespace.
func WriteNamespaces(w io.Writer, namespaces []Namespace) {
	rows := [][]string{{"TENANT", "LISTS", "READS", "STORED AS", "ok"}}
	for _, n := range namespaces {
		rows = append(rows, []string{n.Tenant, strings.Join(n.Topics, ","), strings.Join(n.Read, ","), strings.Join(n.Stored, ","), yesOrNo(n.OK)})
	}
	output.Table(w, "  ", rows)
}
