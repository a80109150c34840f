package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/aclcmd"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/brokercmd"
	"kaasd/internal/cli/clustercmd"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/groupcmd"
	"kaasd/internal/cli/profilecmd"
	"kaasd/internal/cli/quotacmd"
	"kaasd/internal/cli/storagecmd"
	"kaasd/internal/cli/tenantcmd"
	"kaasd/internal/cli/topiccmd"
	"kaasd/internal/cli/usercmd"
	"kaasd/internal/cli/wirecmd"
)

// Run runs the command in args, which exclude the program name, and returns the
// exit code.
func Run(ctx context.Context, args []string, o app.Options) int {
	a := app.New(o)
	root := newRoot(a)
	root.SetArgs(append([]string{}, args...)) // cobra replaces nil with os.Args
	err := root.ExecuteContext(ctx)
	err = errors.Join(err, a.Out.Failure())
	for _, line := range exit.Lines(err) {
		a.Note("kaasd: %s", line)
	}
	if a.EndSignal != 0 {
		return app.EndBySignal(a.EndSignal)
	}
	return exit.Code(err)
}

func newRoot(a *app.App) *cobra.Command {
	root := app.Group(a, "kaasd", "a Kafka-compatible broker built around client quotas",
		brokercmd.NewInit(a),
		profilecmd.New(a),
		brokercmd.NewStart(a),
		brokercmd.NewDemo(a),
		brokercmd.NewHealth(a),
		brokercmd.NewReload(a),
		quotacmd.New(a),
		tenantcmd.New(a),
		topiccmd.NewTopic(a),
		groupcmd.New(a),
		aclcmd.New(a),
		topiccmd.NewPerf(a),
		usercmd.NewUser(a),
		usercmd.NewCredentials(a),
		storagecmd.New(a),
		brokercmd.NewDebug(a),
		clustercmd.New(a),
		wirecmd.New(a),
		brokercmd.NewConfig(a),
		brokercmd.NewVersion(a),
		newDocs(a),
	)
	root.Long = rootHelp
	root.SilenceUsage, root.SilenceErrors = true, true
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	root.SetUsageFunc(printUsage)
	root.SetFlagErrorFunc(app.FlagError)
	root.Version = a.Build.String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.PersistentFlags().StringVarP(&a.Format, "output", "o", "table", "output format: table or json")
	root.PersistentFlags().BoolVar(&a.NoColor, "no-color", false, "disable colored output (same as setting NO_COLOR)")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		if a.Format != "table" && a.Format != "json" {
			return exit.Usagef("unsupported output format %q (use table or json)", a.Format)
		}
		return a.ApplyProfile(c)
	}
	app.Walk(root, app.AddProfileFlag)
	app.Walk(root, func(c *cobra.Command) { addCompletion(a, c) })
	app.CompleteFlag(root, "output", "table", "json")
	return root
}
