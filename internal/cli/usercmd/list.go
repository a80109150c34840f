package usercmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/credstore"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

func newUserList(a *app.App) *cobra.Command {
	var target userTarget
	c := &cobra.Command{
		Use:   "list",
		Short: "list users and their base quotas",
		Args:  app.NoArgs,
		RunE:  func(c *cobra.Command, _ []string) error { return listUsers(a, c, &target) },
	}
	target.bind(c)
	return c
}

func listUsers(a *app.App, c *cobra.Command, t *userTarget) error {
	api, err := t.usesAPI(c)
	if err != nil {
		return err
	}
	if api {
		return listThroughAPI(a, c.Context(), t)
	}
	path, data, err := ReadCredentials(a, t.file, "--file")
	if err != nil {
		return err
	}
	snapshot, _, err := credstore.Parse(data)
	if finding, ok := errors.AsType[credstore.Finding](err); ok {
		return exit.Errorf(exit.Input, "%s", finding.In(path))
	}
	if err != nil {
		return exit.Errorf(exit.Input, "%s: %w", path, err)
	}
	return printUsers(a, snapshot.Sorted(), noteOtherUsers(a, c.Context(), t, path))
}

// listedUser is a user without its password, salt and keys.
type listedUser struct {
	Username       string             `json:"username"`
	AuthType       string             `json:"auth_type"`
	TLSCN          string             `json:"tls_cn,omitempty"`
	ServiceAccount string             `json:"service_account,omitempty"`
	Quotas         clientquota.Values `json:"quotas"`
	Mode           string             `json:"mode,omitempty"` // of the byte rates, if it is observe or they have a burst
	BurstSeconds   float64            `json:"burst_seconds,omitempty"`
	CanLogin       bool               `json:"can_login"`
	Reason         string             `json:"why_not,omitempty"`
}

func printUsers(a *app.App, users []*credstore.User, others map[string][]string) error {
	listed := []listedUser{}
	header, columns := []string{"USER", "AUTH"}, quotaColumns(users)
	for _, k := range columns {
		header = append(header, strings.ToUpper(k.Short))
	}
	showsMode := slices.ContainsFunc(users, func(u *credstore.User) bool { return u.Rates != nil })
	if showsMode {
		header = append(header, "MODE", "BURST")
	}
	rows := [][]string{header}
	for _, u := range users {
		l := listedUser{Username: u.Username, AuthType: u.AuthType, TLSCN: u.TLSCN, Quotas: clientquota.Values{}}
		maps.Copy(l.Quotas, u.AllQuotas())
		if u.Rates != nil {
			l.Mode = report.ModeName(u.Rates.Observe)
			l.BurstSeconds = u.Rates.Burst.Seconds()
		}
		if u.ServiceAccount != nil {
			l.ServiceAccount = u.ServiceAccount.Namespace + "/" + u.ServiceAccount.Name
		}
		l.CanLogin, l.Reason = u.CanLogin()
		row := []string{u.Username, l.authCell()}
		for _, k := range columns {
			row = append(row, app.LimitCell(k, l.Quotas))
		}
		if showsMode {
			row = append(row, l.modeCells()...)
		}
		listed, rows = append(listed, l), append(rows, row)
	}
	if a.WantsJSON() {
		result := map[string]any{"users": listed}
		if len(others) > 0 {
			result["other_credentials"] = others
		}
		return a.PrintJSON(result)
	}
	output.Table(a.Out, "", rows)
	return nil
}

// quotaColumns omits the rarely used mutation quota unless a user has one.
func quotaColumns(users []*credstore.User) []clientquota.Key {
	used := slices.ContainsFunc(users, func(u *credstore.User) bool { return u.Quotas[clientquota.Mutation.Name] > 0 })
	return slices.DeleteFunc(slices.Clone(baseQuotaKeys), func(k clientquota.Key) bool { return k == clientquota.Mutation && !used })
}

func (l listedUser) authCell() string {
	switch {
	case l.TLSCN != "":
		return l.AuthType + " CN=" + l.TLSCN
	case l.ServiceAccount != "":
		return l.AuthType + " " + l.ServiceAccount
	case !l.CanLogin:
		return l.AuthType + " (cannot log in: " + l.Reason + ")"
	}
	return l.AuthType
}

func (l listedUser) modeCells() []string {
	mode, burst := "-", "-"
	if l.Quotas[clientquota.Produce.Name] > 0 || l.Quotas[clientquota.Fetch.Name] > 0 {
		mode = cmp.Or(l.Mode, tenant.ModeEnforce)
	}
	if l.BurstSeconds > 0 {
		burst = fmt.Sprintf("%gs", l.BurstSeconds)
	}
	return []string{mode, burst}
}
