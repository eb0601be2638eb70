package operation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// ReadPlan reads a plan file that somebody has named, and says what to type where it is none.
func ReadPlan(file string) (*plan.Plan, string, error) {
	p, digest, err := planfile.Read(file)
	var altered *planfile.AlteredError
	switch {
	case errors.As(err, &altered) && !beginsAsPlan(file):
		return nil, "", diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a plan file", file),
			Detail: "Nothing was done.", Remedy: "use a file that requeen plan -out has written. To plan from an observation: requeen plan -state FILE"}
	case errors.As(err, &altered):
		row, _ := diag.Lookup(diag.PlanAltered)
		return nil, "", diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: row.Title,
			Detail: words.Sentence(file+": "+altered.Reason) + " Nothing was done.", Remedy: row.Remedy}
	case errors.Is(err, fs.ErrNotExist) && namesBackup(file):
		return nil, "", diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is a backup, and this command needs a plan file", file),
			Detail: "Nothing was done.", Remedy: fmt.Sprintf("to see what its restore would do: requeen plan -restore=%[1]s. To see what is in it: requeen backup show %[1]s", file)}
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no plan file %q", file),
			Detail: "Nothing was done.", Remedy: "to make one: requeen plan -out " + words.Argument(file)}
	}
	return p, digest, err
}

// beginsAsPlan tells whether a file that can't be read as a plan was one: it may be cut off, or saved anew. A pipe
// can't be read again.
func beginsAsPlan(file string) bool {
	if info, err := os.Stat(file); err != nil || info.Mode()&fs.ModeNamedPipe != 0 {
		return true
	}
	f, err := os.Open(file)
	if err != nil {
		return true
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 4096))
	return err != nil || bytes.Contains(savedtext.Plain(head), []byte(`"planned_at"`))
}

// namesBackup tells whether somebody has typed the name of a backup.
func namesBackup(typed string) bool {
	_, err := layout.ParseID(typed)
	return typed == "latest" || err == nil
}

// Review returns a plan file with all that whoever approves it has to know.
func (s *Session) Review(p *plan.Plan, digest, file string) view.Review {
	return view.Review{Plan: p, Digest: digest, File: file, Dir: s.Chdir, Approvals: apply.NeedsApproval(p)}
}

// shortestToken is the length from which a variable's value that is part of a secret is secret too. A stage's name is shorter.
const shortestToken = 12

// variables returns -var and -var-file for a plan, without the values that are secret.
func (s *Session) variables() (list []document.Variable) {
	secrets := []schema.Secret{s.cfg.Cluster.UnlockKey}
	for _, b := range s.cfg.Backups {
		if b.Notify != nil {
			secrets = append(append(secrets, b.Notify.Heartbeat), b.Notify.URLs...)
		}
	}
	for _, in := range s.Inputs {
		v := document.Variable{File: in.File, Name: in.Name, Value: in.Value}
		isUsedAsSecret := slices.ContainsFunc(secrets, func(secret schema.Secret) bool {
			return secret.Known() && (strings.Contains(in.Value, secret.Reveal()) || len(in.Value) >= shortestToken && strings.Contains(secret.Reveal(), in.Value))
		})
		if isUsedAsSecret || diag.HasSecret(in.Value) || slices.Contains(s.cfg.Outside.SensitiveVars, in.Name) {
			v.Value, v.IsSecret = "", true
		}
		list = append(list, v)
	}
	return list
}

// keyFileSize is more than any file of keys has.
const keyFileSize = 64 << 10

// checkOut refuses a file for -out that requeen needs as it is: a name that the shell completed wrongly would
// replace the identity, and no backup could be opened any more.
func (s *Session) checkOut(out string) error {
	needed := []string{s.State}
	for _, in := range s.Inputs {
		needed = append(needed, in.File)
	}
	for _, r := range s.cfg.Repositories {
		needed = append(needed, r.Identity)
	}
	why := ""
	switch {
	case out == "":
	case strings.HasSuffix(out, ".rq.hcl"), schema.MayHoldSecrets(out):
		why = "is the name of a file of the configuration"
	case holdsKey(out):
		why = "holds a private key"
	case slices.ContainsFunc(needed, func(path string) bool { return sameFile(path, out) }):
		why = "is a file that this command reads"
	}
	if why == "" {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen does not write to %q", out),
		Detail: "It " + why + ". Nothing was done.", Remedy: "give -out another name"}
}

// holdsKey tells whether a file has a private key or a token. A plan or an observation may have one in a label, and may be replaced.
func holdsKey(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	data, _ := io.ReadAll(io.LimitReader(f, keyFileSize))
	text := savedtext.Plain(data)
	return !bytes.Contains(text, []byte(`"format_version"`)) && diag.HasSecret(string(text))
}

func sameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && x.Mode().IsRegular() && os.SameFile(x, y)
}
