package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// addAsOfFlags adds -as-of to the commands that read backups.
func (a *app) addAsOfFlags(root *cobra.Command) {
	commands := []string{
		"plan", "apply", "status", "ui", "backup list", "backup show", "backup verify", "backup drill", "backup get",
		"backup diff", "backup copy", "backup find", "backup rows", "backup history", "backup files", "backup dump",
	}
	for _, name := range commands {
		cmd, _, _ := root.Find(strings.Fields(name))
		cmd.Flags().StringVar(&a.AsOf, "as-of", "",
			"read an S3 bucket as it was at `TIME`, or a NAS from its snapshot at this path; "+
				"use NAME=TIME for a single repository")
	}
}
