package quotacmd

import (
	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
)

func newQuotaValidate(a *app.App) *cobra.Command {
	var model string
	c := &cobra.Command{
		Use:   "validate FILE",
		Short: "check a quota policy file without a broker",
		Long: `Check a quota policy file without a broker. FILE is YAML or JSON, or - for
standard input. Each mistake is reported with its line and key, and the exit
code is 3.`,
		Example: "  kaasd quota validate policy.yaml --quota-model user",
		Args:    app.OneArg("FILE"),
		RunE:    func(_ *cobra.Command, args []string) error { return validatePolicy(a, args[0], model) },
	}
	c.Flags().StringVar(&model, "quota-model", "", "the broker's quota model: user or kafka (default: accept either)")
	return c
}

func validatePolicy(a *app.App, path, modelName string) error {
	rules := model.Kafka(model.DefaultWindows())
	switch modelName {
	case "", "kafka":
	case "user":
		rules = model.User()
	default:
		return exit.Usagef("--quota-model %q must be user or kafka", modelName)
	}
	path, data, err := a.ReadInput(path, policy.MaxFileSize)
	if err != nil {
		return err
	}
	p, err := policy.Parse(path, data, rules.CheckQuota)
	if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	if _, err := policy.Parse(path, data, model.User().CheckQuota); err != nil && modelName == "" {
		a.Note("some of these quotas require starting the broker with --quota-model kafka")
	}
	for _, warning := range p.Warnings() {
		a.Note("%s: %s", path, warning)
	}
	if a.WantsJSON() {
		return a.PrintJSON(map[string]any{"file": path, "valid": true, "quotas": p.CountQuotas(), "pools": len(p.Pools), "topic_rules": len(p.Topics)})
	}
	a.PrintLine("%s: valid (%s, %s, %s)", path, output.Count(p.CountQuotas(), "quota", "quotas"),
		output.Count(len(p.Pools), "pool", "pools"), output.Count(len(p.Topics), "topic rule", "topic rules"))
	return nil
}
