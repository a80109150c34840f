package usercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/credstore"
)

// NewCredentials returns the command "kaasd credentials".
func NewCredentials(a *app.App) *cobra.Command {
	return app.Group(a, "credentials", "validate a credentials file or print its schema",
		&cobra.Command{
			Use:   "validate [FILE]",
			Short: "report all errors and warnings in a credentials file",
			Long: `Report all errors and warnings in a credentials file. The exit code is 3 if the
broker would reject the file, or if an entry cannot log in by mistake.`,
			Args: app.AtMostOne("FILE"),
			RunE: func(c *cobra.Command, _ []string) error { return validateCredentials(a, c.Flags().Arg(0)) },
		},
		&cobra.Command{
			Use:   "schema",
			Short: "print the JSON Schema for credentials files",
			Args:  app.NoArgs,
			Run:   func(*cobra.Command, []string) { fmt.Fprintf(a.Out, "%s", credstore.Schema) },
		})
}

func addCredentialsFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", "credentials file (default from credentials.file, or "+config.DefaultCredentialsFile+")")
}

// credentialsPath returns file if it is set, and otherwise the path in the local
// broker configuration.
func credentialsPath(a *app.App, file string) (string, error) {
	if file != "" {
		return file, nil
	}
	cfg, err := a.LocalConfig()
	if err != nil {
		return "", err
	}
	return cmp.Or(cfg.CredentialsFile, config.DefaultCredentialsFile), nil
}

// ReadCredentials reads the file at credentialsPath. selector names the flag or
// argument that file comes from.
func ReadCredentials(a *app.App, file, selector string) (path string, data []byte, err error) {
	if path, err = credentialsPath(a, file); err != nil {
		return "", nil, err
	}
	data, err = credstore.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, app.MissingCredentials(path, selector)
	}
	return path, data, exit.Wrap(exit.Input, err)
}

type credentialsFinding struct {
	Severity string `json:"severity"`
	Line     int    `json:"line"`
	Text     string `json:"text"`
}

func validateCredentials(a *app.App, file string) error {
	path, data, err := ReadCredentials(a, file, "the FILE argument")
	if err != nil {
		return err
	}
	findings := []credentialsFinding{}
	var errs, warnings []string
	for _, f := range credstore.Check(data) {
		finding := credentialsFinding{"warning", f.Line, f.String()}
		if f.Kind.FailsValidation() {
			finding.Severity = "error"
			errs = append(errs, f.In(path))
		} else {
			warnings = append(warnings, "warning: "+finding.Text)
		}
		findings = append(findings, finding)
	}
	if len(errs) > 0 {
		err = exit.Silent(exit.Input)
	}
	if a.WantsJSON() {
		return errors.Join(err, a.PrintJSON(map[string]any{"file": path, "valid": len(errs) == 0, "findings": findings}))
	}
	for _, line := range append(errs, warnings...) {
		a.PrintLine("%s", line)
	}
	a.PrintLine("%s, %s", output.Count(len(errs), "error", "errors"), output.Count(len(warnings), "warning", "warnings"))
	return err
}
