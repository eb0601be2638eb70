package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/savedtext"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// readPlan reads a plan file that somebody has named, and says what to type where it is none.
func readPlan(file string) (*plan.Plan, string, error) {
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
	_, err := repository.ParseID(typed)
	return typed == "latest" || err == nil
}
