package cli

import (
	"errors"
	"os"
	"os/exec"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/lab"
)

func newLabSSHCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "ssh NODE [COMMAND…]",
		Short: "Log in to a node of a lab, or run a command on it",
		Long: `Runs the system's ssh with the lab's keys, as root, or as the user in USER@NODE.
Everything after NODE is the command.`,
		Annotations:       map[string]string{"passes-on": "true"},
		Example:           "  requeen lab ssh m1\n  requeen lab ssh ops@m2 sudo systemctl status docker",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeLabNode,
		RunE: withOpenLab(&name, func(l *lab.Lab, _ *cobra.Command, args []string) error {
			argv, err := l.Command(args[0], args[1:]...)
			if err != nil {
				return err
			}
			path, err := exec.LookPath(argv[0])
			if err != nil {
				return errors.New("ssh is not installed on this machine: apt-get install openssh-client")
			}
			return syscall.Exec(path, argv, os.Environ())
		}),
	}
	cmd.Flags().StringVar(&name, "name", lab.DefaultName, "`NAME` of the lab")
	cmd.Flags().SetInterspersed(false)
	return cmd
}
