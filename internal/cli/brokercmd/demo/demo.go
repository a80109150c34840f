// Package demo implements kaasd demo. It starts a temporary broker in this process
// and measures the produce rate of three users: alice has a quota from the
// credentials file, bob has one set through the Kafka API, and carol's is only observed.
// Two more users, shop and bank, each have a namespace with a topic of the same name.
package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/config"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
	"kaasd/internal/server"
)

// BaseLimit is alice's produce quota, and the one that is observed for carol, in bytes per second.
const BaseLimit = 1 << 20

// Options configure a demo.
type Options struct {
	OverrideLimit float64 // bob's produce quota in bytes per second
	Serve         bool    // prepare for Demo.Serve instead of Demo.Measure
	Build         admin.Build
}

// Demo is a running broker with its users.
type Demo struct {
	Address     string // of the SASL_PLAINTEXT listener
	HTTPAddress string
	PolicyFile  string // only with Options.Serve

	topicConfigs      map[string]*string
	dir               string
	alice, bob, carol *user
	teams             []*user // each in a namespace
}

// Run starts the broker, sets up users, quotas and topics, and calls use. It then
// stops the broker and deletes its files.
func Run(ctx context.Context, o Options, log *zap.Logger, use func(*Demo) error) error {
	dir, err := os.MkdirTemp("", "kaasd-demo-")
	if err != nil {
		return fmt.Errorf("create temporary directory: %w", err)
	}
	defer os.RemoveAll(dir)
	d := &Demo{dir: dir, alice: newUser("alice", "base", BaseLimit), bob: newUser("bob", "override", o.OverrideLimit), carol: newUser("carol", "", 0)}
	d.teams = []*user{newTeam("shop"), newTeam("bank")}
	if !o.Serve { // there, the policy observes one of her applications
		d.carol.source, d.carol.observed = "observed", BaseLimit
	}
	config := d.brokerConfig(o.Build)
	if err := credstore.Edit(config.CredentialsFile, true, d.addUsers); err != nil {
		return err
	}
	if o.Serve {
		if err := d.configureServe(&config); err != nil {
			return err
		}
	}
	b, err := broker.New(config, log)
	if err != nil {
		return err
	}
	// After Ctrl-C the broker keeps running until its clients have stopped.
	brokerCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	done := make(chan error, 1)
	go func() { done <- b.Run(brokerCtx) }()
	select {
	case <-b.Ready():
	case err := <-done:
		return err
	}
	listener := b.Listeners()[0]
	d.Address, d.HTTPAddress = net.JoinHostPort(listener.Host, strconv.Itoa(listener.Port)), b.HTTPAddr().String()
	if err = interrupted(ctx, d.setUp(ctx)); err == nil {
		err = use(d)
	}
	stop()
	return errors.Join(err, <-done)
}

// interrupted replaces an error that cancellation has caused.
func interrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

// users returns those whose rate is measured.
func (d *Demo) users() []*user { return []*user{d.alice, d.bob, d.carol} }

func (d *Demo) allUsers() []*user { return append(d.users(), d.teams...) }

func (d *Demo) brokerConfig(build admin.Build) broker.Config {
	c := config.Default()
	c.Build = build
	c.DataDir = filepath.Join(d.dir, "data")
	c.CredentialsFile = filepath.Join(d.dir, "credentials.json")
	c.ClientFile = d.loginPath(d.bob)
	c.Listeners = []server.Listener{{Name: "SASL_PLAINTEXT", Protocol: server.SASLPlaintext, Address: "127.0.0.1:0", Host: "127.0.0.1"}}
	c.HTTP.Listen = "127.0.0.1:0"
	c.Properties["group.initial.rebalance.delay.ms"] = "0" // for consumers that connect under --keep or --serve
	// Namespaces need an authorizer. It restricts no user outside them.
	c.Access = config.Access{Enabled: true, AllowEveryoneIfNoACL: true}
	for _, u := range d.users() {
		c.Access.SuperUsers = append(c.Access.SuperUsers, kafka.User(u.name).String())
	}
	return c
}

func (d *Demo) addUsers(doc *credstore.Document) error {
	for _, u := range d.allUsers() {
		credential, err := credstore.NewScram(kafka.ScramSHA512, u.password)
		if err != nil {
			return err
		}
		change := credstore.Change{Scram: &credential}
		if u == d.alice || u.observed > 0 {
			change.Quotas = map[string]float64{kafka.ProducerByteRate: BaseLimit}
			change.Observe = new(u.observed > 0)
		}
		if err := doc.Add(u.name, change); err != nil {
			return err
		}
	}
	return nil
}

// setUp sets bob's quota, and creates the namespaces and a topic for each user.
func (d *Demo) setUp(ctx context.Context) error {
	c, err := d.carol.dial(ctx, d.Address)
	if err != nil {
		return err
	}
	defer c.Close()
	override := clientquota.Alteration{
		Entity:  clientquota.User(d.bob.name),
		Changes: []clientquota.Change{{Key: kafka.ProducerByteRate, New: &d.bob.limit}},
	}
	if err := c.AlterQuota(ctx, override, false); err != nil {
		return err
	}
	if err := d.createNamespaces(ctx, c); err != nil {
		return err
	}
	for _, u := range d.allUsers() {
		if err := u.createTopic(ctx, d.Address, d.topicConfigs); err != nil {
			return err
		}
	}
	return nil
}

// Measure produces as all users at once for the given duration, then consumes
// their records. It may be called once.
func (d *Demo) Measure(ctx context.Context, duration time.Duration) ([]Result, error) {
	var producers errgroup.Group
	for _, u := range d.users() {
		producers.Go(func() error { return u.produce(ctx, d.Address, duration) })
	}
	if err := producers.Wait(); err != nil {
		return nil, interrupted(ctx, err)
	}
	var results []Result
	for _, u := range d.users() {
		if err := u.consume(ctx, d.Address); err != nil {
			return nil, interrupted(ctx, err)
		}
		excess, err := d.excessOf(ctx, u)
		if err != nil {
			return nil, interrupted(ctx, err)
		}
		results = append(results, u.result(excess))
	}
	return results, nil
}

// excessOf returns the bytes that the broker has counted above a user's observed quota.
func (d *Demo) excessOf(ctx context.Context, u *user) (excess int64, err error) {
	endpoint, err := client.NewHTTP(client.HTTPOptions{URL: "http://" + d.HTTPAddress})
	if err != nil {
		return 0, err
	}
	var usage report.Usage
	_, err = endpoint.GetJSON(ctx, "/v1/usage?user="+u.name, &usage)
	for _, c := range usage.Clients {
		excess += c.Produce.ExcessBytes
	}
	return excess, err
}

// Logins holds the paths of --command-config files.
type Logins struct {
	Bob   string      // sees all names
	Teams []TeamLogin // each sees its namespace
}

// TeamLogin is the client file of a tenant with a namespace.
type TeamLogin struct {
	Tenant string `json:"tenant"`
	Path   string `json:"command_config"`
}

// WriteLogins writes the client files of bob and the teams.
func (d *Demo) WriteLogins() (logins Logins, err error) {
	for _, team := range d.teams {
		path, err := d.writeLogin(team)
		if err != nil {
			return logins, err
		}
		logins.Teams = append(logins.Teams, TeamLogin{team.name, path})
	}
	logins.Bob, err = d.writeLogin(d.bob)
	return logins, err
}

func (d *Demo) loginPath(u *user) string { return filepath.Join(d.dir, u.name+".properties") }

func (d *Demo) writeLogin(u *user) (string, error) {
	const template = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;
`
	path := d.loginPath(u)
	return path, os.WriteFile(path, fmt.Appendf(nil, template, u.name, u.password), 0o600)
}
