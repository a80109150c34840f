package usercmd

import (
	"math"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// baseQuotaKeys are the quotas that a credentials file can hold.
var baseQuotaKeys = []clientquota.Key{clientquota.Produce, clientquota.Fetch, clientquota.Request, clientquota.Mutation}

// userFlags describe a user's authentication and base quotas.
type userFlags struct {
	password                         passwordFlags
	mechanism, tlsCN, serviceAccount string
}

func (f *userFlags) add(c *cobra.Command) {
	f.password.add(c)
	c.Flags().StringVar(&f.mechanism, "mechanism", credstore.AuthScramSHA512, "SASL mechanism for the password: scram-sha-512 or scram-sha-256")
	c.Flags().StringVar(&f.tlsCN, "tls-cn", "", "authenticate by client certificate: its common name, or its subject after ssl.principal.mapping.rules")
	c.Flags().StringVar(&f.serviceAccount, "service-account", "", "Kubernetes service account as NAMESPACE/NAME, which logs in with OAUTHBEARER")
	c.Flags().String("produce", "", "produce quota in bytes per second, such as 1MiB; 0 removes it")
	c.Flags().String("fetch", "", "fetch quota in bytes per second, such as 1MiB; 0 removes it")
	c.Flags().String("request", "", "request time quota, such as 50%; 0 removes it")
	c.Flags().String("mutation", "", "quota of partitions created or deleted per second, such as 0.5; 0 removes it")
	c.Flags().String("mode", "", "enforce applies the produce and fetch quotas; observe only counts what exceeds them")
	c.Flags().String("burst", "", "how much unused produce and fetch quota the user may save up, from 100ms to 1h; 0 removes it")
	app.CompleteFlag(c, "mode", tenant.ModeEnforce, tenant.ModeObserve)
}

// change converts the flags to an edit. A new user needs a password unless the
// flags select another authentication type.
func (f *userFlags) change(a *app.App, c *cobra.Command, name string, isNew bool) (change credstore.Change, password string, err error) {
	if change.Quotas, err = baseQuotasFromFlags(a, c); err != nil {
		return change, "", err
	}
	if err := readModeFlags(c, &change); err != nil {
		return change, "", err
	}
	if err := app.RejectEmpty(c, "tls-cn", "service-account"); err != nil {
		return change, "", err
	}
	change.TLSCN = f.tlsCN
	if f.serviceAccount != "" {
		namespace, account, _ := strings.Cut(f.serviceAccount, "/")
		if namespace == "" || account == "" {
			return change, "", exit.Usagef("--service-account: %q is not NAMESPACE/NAME", f.serviceAccount)
		}
		change.ServiceAccount = &credstore.ServiceAccount{Name: account, Namespace: namespace}
	}
	if f.password.stdin || f.password.generate || isNew && f.tlsCN == "" && f.serviceAccount == "" {
		change.Scram, password, err = f.scramCredential(a, name)
	} else if c.Flag("mechanism").Changed {
		a.Note("warning: --mechanism has no effect without a new password")
	}
	return change, password, err
}

var scramMechanisms = map[string]kafka.ScramMechanism{credstore.AuthScramSHA512: kafka.ScramSHA512, credstore.AuthScramSHA256: kafka.ScramSHA256}

func (f *userFlags) scramMechanism() (kafka.ScramMechanism, error) {
	mechanism, ok := scramMechanisms[f.mechanism]
	if !ok {
		return 0, exit.Usagef("--mechanism: %q is not scram-sha-512 or scram-sha-256", f.mechanism)
	}
	return mechanism, nil
}

func (f *userFlags) scramCredential(a *app.App, name string) (_ *kafka.ScramCredential, password string, err error) {
	mechanism, err := f.scramMechanism()
	if err != nil {
		return nil, "", err
	}
	if err := validateScramName(name); err != nil {
		return nil, "", err
	}
	password, err = f.password.read(a, name)
	if err != nil {
		return nil, "", err
	}
	credential, err := credstore.NewScram(mechanism, password)
	return &credential, password, exit.Wrap(exit.Usage, err)
}

// maxEscapedName leaves 512 bytes of the broker's 8 KiB limit on the first SCRAM
// message for the nonce and header.
const maxEscapedName = 8<<10 - 512

// validateScramName rejects names that clients could not log in with.
func validateScramName(name string) error {
	escaped := len(name) + 2*(strings.Count(name, ",")+strings.Count(name, "="))
	switch {
	case strings.ContainsRune(name, 0):
		return exit.Usagef("the user name contains a NUL byte, which SASL does not allow")
	case len(name) > kafka.MaxName:
		return exit.Usagef("the user name has %d bytes; the maximum is %d", len(name), kafka.MaxName)
	case escaped > maxEscapedName:
		return exit.Usagef("the user name has %d bytes after SCRAM escapes ',' and '='; the maximum is %d", escaped, maxEscapedName)
	}
	return nil
}

func baseQuotasFromFlags(a *app.App, c *cobra.Command) (map[string]float64, error) {
	quotas := map[string]float64{}
	for _, k := range baseQuotaKeys {
		flag := c.Flag(k.Short)
		if !flag.Changed {
			continue
		}
		v, err := k.Parse(flag.Value.String())
		switch {
		case err != nil:
			return nil, exit.Usagef("--%s: %w", k.Short, err)
		case v >= math.MaxInt64:
			return nil, exit.Usagef("--%s: %q is too large", k.Short, flag.Value)
		case k != clientquota.Mutation && (v < 0 || v != math.Trunc(v)):
			return nil, exit.Usagef("--%s: %q must be a positive integer, or 0 to remove the quota", k.Short, flag.Value)
		}
		a.NoteBits(flag.Value.String())
		quotas[k.Name] = v
	}
	return quotas, nil
}

// readModeFlags reads --mode and --burst.
func readModeFlags(c *cobra.Command, change *credstore.Change) error {
	if flag := c.Flag("mode"); flag.Changed {
		observe, err := tenant.ParseMode(flag.Value.String())
		if err != nil {
			return exit.Usagef("--mode %q: %w", flag.Value, err)
		}
		change.Observe = &observe
	}
	if flag := c.Flag("burst"); flag.Changed {
		burst, err := tenant.ParseBurst(flag.Value.String())
		if err != nil && flag.Value.String() != "0" {
			return exit.Usagef("--burst %q: %w", flag.Value, err)
		}
		change.Burst = &burst
	}
	return nil
}

// userEditHelp ends the help of user add and user set.
const userEditHelp = `

With --mode observe, the produce and fetch quotas throttle nothing, and any
default still applies. kaasd quota describe --usage shows their excess.
--mode and --burst cover both quotas, and stay until you change them or remove
both. So --mode observe is refused for one of the two if the other is enforced.

Passwords are stored as SCRAM keys with 8,192 iterations. To keep the output of
--password-only in a file, set umask 077 first. Another user's tlsCN, names that
are not UTF-8 or exceed 4,096 bytes, and NUL bytes are rejected.

With a file, the command asks the broker at --http, or the local one, for a
password in its configuration. JSON output has that in other_credentials. It also
asks what a changed quota does, and says on stderr which limits then apply, and
what hides the new one. The exit code is 0 in both cases.

--client-address defaults to the address that the command has connected to, and
up to four other live brokers. For a user of the file, give it as
PROTOCOL://HOST:PORT. If the client file cannot be created, no password is set.

With --wait, the command returns once the broker has the change, or fails after
--timeout and leaves it in place. For a file, it waits until the broker at
--http has loaded it, and fails if the user has another password that may take
precedence. Through the API, it logs in to each broker with the new password.`
