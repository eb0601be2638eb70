package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/lab"
)

func newLabUpCommand() *cobra.Command {
	var o lab.Options
	var suites string
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Create a lab, or finish an incomplete one",
		Long: `Creates a swarm with secrets, configs, services and an overlay network, and writes the
configuration for it. The first lab of a suite builds a base layer from the machine's
package mirror; later ones start from it. Running it again boots the nodes of the lab that
were stopped, and leaves its swarm as it is.

The packages of the nodes go into the base layer, never onto the machine. Packages that the
machine itself needs are listed, and installed only with -install.

With -autolock the unlock key is kept in the lab's directory. Do that only in a lab: a key
that is stored next to the swarm protects nothing.`,
		Example: "  requeen lab up -install\n  requeen lab up -name five -managers 5 -workers 0 -autolock -suite sid\n  requeen lab up -name mixed -suite sid,m2=bookworm,w1=trixie",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if o.Suite, o.NodeSuites, err = parseSuites(suites); err != nil {
				return err
			}
			if o.Dir != "" {
				dir, err := filepath.Abs(o.Dir)
				if err != nil {
					return err
				}
				o.Dir = dir
			}
			start := time.Now()
			l, err := lab.Up(cmd.Context(), o, func(line string) {
				fmt.Fprintf(cmd.ErrOrStderr(), "%5.1f s  %s\n", time.Since(start).Seconds(), line)
			})
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Lab %s is up after %.1f s. Its configuration is in %s:\n\n  export "+
				"RQ_SSH_CONFIG=%s\n  requeen %s plan\n\nIts tasks start within half a minute. "+
				"To log in to a node: requeen lab ssh%s m1\n",
				l.Name(), time.Since(start).Seconds(), l.Dir(), words.Argument(l.SSHConfig()), cmdline.Flag("chdir", l.Dir()),
				labNameFlagUnlessDefault(l.Name()))
			return nil
		},
	}
	opts := cmd.Flags()
	opts.StringVar(&o.Name, "name", lab.DefaultName, "`NAME` of the lab and of its cluster")
	opts.StringVar(&o.Dir, "dir", "", "`DIR` of the lab (default "+lab.Root+"/NAME)")
	opts.IntVar(&o.Managers, "managers", 3, "`NUMBER` of managers, m1, m2, …")
	opts.IntVar(&o.Workers, "workers", 1, "`NUMBER` of workers, w1, w2, …")
	opts.StringVar(&suites, "suite", lab.Suites[0],
		"Debian `SUITE` that provides the Docker engine: "+strings.Join(lab.Suites, ", ")+" (moby is Docker 29 on "+
			"Debian 13, built from its source; current is sid with containerd's image store and a new restic); "+
			"to use another suite on one node: sid,m2=bookworm")
	mayBe(cmd, "suite", lab.Suites...)
	opts.BoolVar(&o.Autolock, "autolock", false, "lock the managers' keys; the unlock key is kept in the lab's directory")
	opts.BoolVar(&o.DrainManagers, "drain-managers", false, "run no tasks on managers")
	opts.BoolVar(&o.OwnDisks, "own-disks", false, "give each node of a new lab a disk of its own, for lab break -how power-cut")
	opts.BoolVar(&o.Install, "install", false, "install the packages that are missing on this machine")
	return cmd
}

// parseSuites reads SUITE,NODE=SUITE,….
func parseSuites(text string) (suite string, nodes map[string]string, err error) {
	nodes = map[string]string{}
	for i, part := range strings.Split(text, ",") {
		node, other, named := strings.Cut(part, "=")
		switch {
		case i == 0 && !named:
			suite = part
		case i > 0 && named && node != "" && other != "" && nodes[node] == "":
			nodes[node] = other
		default:
			return "", nil, fmt.Errorf("-suite %s is not valid at %q: write the suite for all nodes, "+
				"then those of individual nodes, as in sid,m2=bookworm,w1=trixie", text, part)
		}
	}
	return suite, nodes, nil
}
