package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/input/bytesize"
)

func newConfig(a *app) *cobra.Command {
	return group(a, "config", "show, validate and generate the broker configuration",
		newConfigCommand(a, "show [FILE]", "print the effective value and source of each setting", a.showConfig),
		newConfigCommand(a, "validate [FILE]", "check the configuration and the files it refers to, without starting the broker", a.validateConfig),
		newConfigTemplate(a, "init", "print a YAML configuration file with all settings and their defaults", config.YAMLTemplate),
		newConfigTemplate(a, "env", "print all environment variables and their defaults", config.EnvTemplate))
}

func newConfigCommand(a *app, use, short string, run func(*config.Config) error) *cobra.Command {
	c := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  atMostOne("FILE"),
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := a.loadConfig(c)
			if err != nil {
				return err
			}
			a.noteUnreadConfig(cfg)
			return run(cfg)
		},
	}
	addSettingFlags(c)
	addHelpAllFlag(c)
	return c
}

func (a *app) showConfig(cfg *config.Config) error {
	a.noteIgnored(cfg)
	if a.json() {
		return a.printJSON(map[string]any{"settings": cfg.Values()})
	}
	types := map[string]string{}
	for _, s := range config.Settings() {
		types[s.Key] = s.Type
	}
	rows := [][]string{{"KEY", "VALUE", "SOURCE"}}
	for _, v := range cfg.Values() {
		if effect := cfg.WhenUnset(v.Key); v.Value == "" && effect != "" {
			v.Source += " (" + effect + ")"
		}
		rows = append(rows, []string{v.Key, cmp.Or(settingWithUnit(v, types[v.Key]), "-"), v.Source})
	}
	output.Table(a.out, "", rows)
	return nil
}

// settingWithUnit also knows the sizes whose names do not tell their unit, such as memory.limit.
func settingWithUnit(v config.Value, settingType string) string {
	if bytes, err := strconv.ParseUint(v.Value, 10, 53); err == nil && settingType == config.TypeSize {
		return withMeaning(v.Value, bytesize.Format(float64(bytes)))
	}
	return withUnit(v.Key, v.Value)
}

func (a *app) noteIgnored(cfg *config.Config) {
	if len(cfg.Ignored) > 0 {
		a.note("ignored: %s", strings.Join(cfg.Ignored, ", "))
	}
}

func (a *app) validateConfig(cfg *config.Config) error {
	log, _ := a.logger("console", zap.WarnLevel)
	if err := broker.CheckFiles(cfg.Broker, log); err != nil {
		return startError(cfg, err)
	}
	cfg.Warn(log)
	if a.json() {
		return a.printJSON(map[string]any{"valid": true, "file": cfg.File, "given": cfg.NumSet(), "ignored": append([]string{}, cfg.Ignored...)})
	}
	a.noteIgnored(cfg)
	if cfg.File == "" {
		a.printLine("configuration is valid (no config file, %s from flags and variables)", output.Count(cfg.NumSet(), "setting", "settings"))
	} else {
		a.printLine("%s: valid, %s", cfg.File, output.Count(cfg.NumSet(), "setting", "settings"))
	}
	return nil
}

func newConfigTemplate(a *app, use, short string, template func() string) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args:  noArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.json() {
				return a.printJSON(map[string]any{"settings": describeSettings()})
			}
			fmt.Fprint(a.out, template())
			return nil
		},
	}
}

type settingJSON struct {
	Key       string   `json:"key"`
	Flag      string   `json:"flag"` // empty for a secret
	Variables []string `json:"variables"`
	Type      string   `json:"type"`
	Choices   []string `json:"choices,omitempty"`
	Default   string   `json:"default"`
	Live      bool     `json:"live"`
	Doc       string   `json:"doc"`
}

func describeSettings() []settingJSON {
	var all []settingJSON
	for _, s := range config.Settings() {
		j := settingJSON{
			Key: s.Key, Variables: append([]string{s.Variable()}, s.KafkaVariables()...),
			Type: s.Type, Choices: s.Choices, Default: s.Default, Live: s.Live, Doc: s.Description(),
		}
		if !s.Secret {
			j.Flag = "--" + s.Flag()
		}
		all = append(all, j)
	}
	return all
}
