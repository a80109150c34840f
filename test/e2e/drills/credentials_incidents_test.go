//go:build e2e && linux

package drills

const billingEntry = `{"username": "billing", "authType": "external", "quotas": {"producer_byte_rate": 2048}}`

func (d *drill) writeUsers(entries string) string {
	return d.writeFile("credentials.json", `{"users": [`+entries+`]}`)
}

func withBillingInFile(d *drill) { d.addFlags("--credentials-file", d.writeUsers(billingEntry)) }

var hasUnappliedUsers = above(0, "kaasd_credentials_unapplied_users")

var credentialsIncidents = []incident{
	{
		name: "an override is forgotten", place: singleNode, configure: withBillingInFile,
		cause: func(d *drill) func() {
			d.kaasd("quota set --user billing produce=1KiB")
			d.hold(230, hasUnappliedUsers.present)
			d.wantOnly()
			return func() { d.kaasd("quota unset --user billing --all") }
		},
		symptoms: hasUnappliedUsers,
		fires:    []string{`KaasdCredentialsOverridden{user="billing"}`}, within: 245,
	},
	{
		name: "an entry cannot log in", place: singleNode, configure: withBillingInFile,
		cause: func(d *drill) func() {
			d.writeUsers(billingEntry + `, {"username": "checkout", "authType": "scram-sha512"}`)
			return func() { d.writeUsers(billingEntry) }
		},
		symptoms: hasUnappliedUsers,
		fires:    []string{`KaasdCredentialsNotApplied{user="checkout",reason="cannot_log_in"}`},
	},
}
