package cli

import (
	"crypto/rand"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/encryption"
)

func newBackupKeygenCommand(a *app) *cobra.Command {
	var out string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "keygen -out FILE",
		Short: "Make a key to sign backups",
		Long: `Generates the key pair for signed backups. The private key is written to the new file given
by -out (mode 0600), and the public key is printed. Nothing is contacted.

In the repository block, set verify_key to the public key. On machines that make backups,
also set sign_key to the private key's file. From then on, requeen ignores backups without
this signature, so that write access to the repository is not enough to forge one. Earlier
backups are ignored too, as long as verify_key is set.`,
		Example: "  requeen backup keygen -out sign.key",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if out == "" {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-out is missing",
					Detail: "The private key is written to a file and never shown.", Remedy: "add -out FILE"}
			}
			public, err := writeSignKey(out)
			if err != nil {
				return err
			}
			if asJSON {
				return terminal.WriteJSONLines(a.Out, struct {
					VerifyKey string `json:"verify_key"`
					SignKey   string `json:"sign_key"`
				}{public, out})
			}
			a.PrintfWrappedUnlessJSON("The private key is in %s.\nDon't store it in the repository, and keep a copy on another machine.", out)
			_, _ = fmt.Fprintf(a.Out, "In the repository block:\n  verify_key = [%q]\n  sign_key   = %q\n", public, out)
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "write the private key to the new `FILE` (required)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// writeSignKey makes a pair and writes the private key, where no file is yet: an
// older key may be the one that every backup is signed with.
func writeSignKey(path string) (public string, err error) {
	private, public, err := encryption.NewSignKey(rand.Reader)
	if err != nil {
		return "", err
	}
	return public, writeNewKey(path, fmt.Sprintf("# requeen signs backups with it; verify_key = [%q]\n%s\n", public, private))
}
