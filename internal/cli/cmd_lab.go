package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

// newLabCommand returns the command requeen lab, which manages a real, disposable swarm on this machine.
func newLabCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "lab",
		Short: "Make and remove a disposable swarm on this machine",
		Long: `A lab is a real Docker swarm on one Linux machine: every node is a systemd-nspawn container
with its own systemd, Docker engine, sshd, network namespace and address. It needs root on
Debian 12, and does not change the machine's own Docker engine, interfaces, firewall rules
or files.`,
	}
	cmd.AddCommand(
		newLabUpCommand(),
		newLabStatusCommand(),
		newLabSSHCommand(),
		newLabBreakCommand(),
		newLabHealCommand(),
		newLabAddCommand(),
		newLabAppCommand(),
		newLabServerCommand(),
		newLabPanelCommand(),
		newLabSnapshotCommand(),
		newLabResetCommand(),
		newLabDownCommand(),
	)
	return cmd
}

// labNameFlagUnlessDefault returns the " -name NAME" flag that a suggested command needs to select a lab, or "" for the default
// lab.
func labNameFlagUnlessDefault(name string) string {
	if name == lab.DefaultName {
		return ""
	}
	return " -name " + name
}

// withOpenLab returns a cobra RunE function that opens a lab and passes it to run. name points to the value of -name,
// which is parsed later.
func withOpenLab(name *string, run func(*lab.Lab, *cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		l, err := lab.Open(*name)
		if err != nil {
			return err
		}
		return run(l, cmd, args)
	}
}
