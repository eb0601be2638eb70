// Package hostprogram is the entry point of the code that requeen runs on hosts, in both requeen and requeen-host.
package hostprogram

import (
	"os"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// RunIfAsked runs the subcommand and exits, if the process's first argument is host-helper.
func RunIfAsked() {
	if len(os.Args) > 1 && os.Args[1] == "host-helper" {
		os.Exit(run(os.Args[2:]))
	}
}

func run(args []string) (status int) {
	switch {
	case len(args) == 1 && args[0] == "stream":
		return reach.RunStreamHelper(os.Stdin, os.Stdout, os.Stderr)
	case len(args) == 2 && args[0] == "read":
		return reach.RunReadHelper(args[1], os.Stdin, os.Stdout, os.Stderr)
	}
	return host.RunHelper(args, archive.DecompressWithin, os.Stdin, os.Stdout)
}
