package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	filestore "github.com/requeen/requeen/internal/repository/store/file"
)

func newKeygenCommand(a *app) *cobra.Command {
	var out string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "keygen -out FILE",
		Short: "Make the key that encrypts and decrypts backups",
		Long: `Generates the key pair that encrypts backups. The private key (identity) is written to the
new file given by -out (mode 0600). The public key (recipient) is printed. Nothing is
contacted.

Without the identity you can't restore any backup. Keep a copy of the file where it survives
the loss of all hosts: in a password manager, or on paper.

Signing backups needs another key: requeen backup keygen`,
		Example: "  requeen keygen -out identity.txt",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if out == "" {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-out is missing",
					Detail: "The private key (identity) is written to a file and never shown.", Remedy: "add -out FILE"}
			}
			text, recipient, err := generateIdentityFileText()
			if err != nil {
				return err
			}
			if err := writeNewKey(out, text); err != nil {
				return err
			}
			if asJSON {
				return terminal.WriteJSONLines(a.Out, struct {
					Recipient string `json:"recipient"`
					Identity  string `json:"identity"`
				}{recipient, out})
			}
			a.PrintfWrappedUnlessJSON("The private key (identity) is in %s.\n"+
				"Keep a copy on another machine: without it, you can't restore any backup.", out)
			_, _ = fmt.Fprintf(a.Out, "In the repository block:\n  recipients = [%q]\n  identity   = %q\n", recipient, out)
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "write the private key (identity) to the new `FILE` (required)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON; the identity field holds the file's name")
	return cmd
}

// writeNewKey writes a private key where no file is yet: an older one may be what every backup needs.
func writeNewKey(path, text string) error {
	if filestore.IsLostWithContainer(path) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The private key would be lost with the container",
			Detail: path + " is not in a directory that is mounted from outside.",
			Remedy: `use a file in /work, and mount that directory: docker run -v "$PWD:/work"`}
	}
	if err := atomicfile.Create(path, []byte(text), 0o600); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Can't write the private key",
			Detail: err.Error() + ". requeen overwrites nothing.", Remedy: "use a new file in a directory that you can write to"}
	}
	return nil
}
