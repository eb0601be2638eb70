package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/schema"
)

const (
	importedName = "imported"
	importedFile = "imported.rq.hcl"
)

// placeForImports declares a repository on this machine where the configuration has none, and gives
// the configuration with it.
func (a *app) placeForImports(cfg *schema.Config, f *configFlags) (*schema.Config, error) {
	if len(cfg.Repositories) > 0 {
		return cfg, nil
	}
	dir, err := filepath.Abs(filepath.Join(f.journalRoot(), ".imported"))
	if err != nil {
		return nil, err
	}
	recipient, err := importIdentity(dir)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf(importedText, quoted("file://"+filepath.Join(dir, "repository")), quoted(recipient), quoted(filepath.Join(dir, "identity.txt")))
	if cfg.Recovery == nil {
		text += recoveryFor(cfg)
	}
	source, ds := schema.Format(importedFile, []byte(text))
	if ds.HasErrors() {
		return nil, ds
	}
	file, err := os.OpenFile(importedFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err == nil {
		_, err = file.Write(source)
		if err = errors.Join(err, file.Close()); err != nil {
			_ = os.Remove(importedFile) // half of it would keep every command from reading the configuration
		}
	}
	if err != nil {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "There is no repository, and requeen can't create one", Detail: "requeen would add one in " + importedFile + ": " + err.Error() + ". Nothing was stored.",
			Remedy: "add a repository block to the configuration, then import again"}
	}
	fmt.Fprintf(a.err, "The configuration had no repository. %s adds one on this machine.\n", importedFile)
	return a.load(f)
}

const importedText = `# Written by requeen backup import, because there was no repository. The backups
# and the key that decrypts them are only on this machine.
repository "imported" {
  url        = %s
  recipients = [%s]
  identity   = %s
}
`

// recoveryFor lets a plan restore what is imported: onto the manager that is declared, where one alone is.
func recoveryFor(cfg *schema.Config) string {
	onto := ""
	if managers := managersOf(cfg); len(managers) == 1 {
		onto = "  restore_onto = " + quoted(managers[0]) + "\n"
	}
	return "\nrecovery {\n  allow = [\"restore\", \"start\", \"unlock\"]\n" + onto + "}\n"
}

// importIdentity gives the recipient of the key that opens imports here, and makes the key where there is none.
func importIdentity(dir string) (recipient string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return encryption.Identity(filepath.Join(dir, "identity.txt"))
}

// quoted is a text as HCL has it.
func quoted(text string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(fmt.Sprintf("%q", text))
}
