package planning

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// EncodedPlan is a plan with the content and the digest of its file. Journals, locks and approvals refer to that digest.
type EncodedPlan struct {
	Plan   *document.Plan
	Digest string
	Bytes  []byte
}

// Encode returns a plan with the content and the digest that its file would have.
func Encode(p *document.Plan) (EncodedPlan, error) {
	content, digest, err := planfile.Encode(p)
	return EncodedPlan{Plan: p, Digest: digest, Bytes: content}, err
}

// PlanOfInterruptedRun returns the plan of an interrupted run.
func PlanOfInterruptedRun(run workspace.InterruptedRun) EncodedPlan {
	return EncodedPlan{Plan: run.Plan, Digest: run.PlanDigest, Bytes: run.PlanBytes}
}

// ReadPlan reads a plan file that the user has named, and returns the plan and its digest. If the file is no plan, the
// error suggests the command that was probably meant.
func ReadPlan(file string) (*document.Plan, string, error) {
	p, digest, err := planfile.Read(file)
	altered, isAltered := errors.AsType[*planfile.AlteredError](err)
	switch {
	case isAltered && !mayBeDamagedPlanFile(file):
		return nil, "", flagError(fmt.Sprintf("%q is not a plan file", file), "Nothing was done.",
			"use a file that requeen plan -out has written. To plan from an observation: requeen plan -state FILE")
	case isAltered:
		row, _ := diag.Lookup(diag.PlanAltered)
		return nil, "", diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: row.Title,
			Detail: words.Sentence(file+": "+altered.Reason) + " Nothing was done.", Remedy: row.Remedy}
	case errors.Is(err, fs.ErrNotExist) && isBackupIDOrLatest(file):
		return nil, "", flagError(fmt.Sprintf("%q is a backup, and this command needs a plan file", file), "Nothing was done.",
			fmt.Sprintf("to see what its restore would do: %s. To see what is in it: requeen backup show %s",
				cmdline.PlanRestore(file), words.Argument(file)))
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", flagError(fmt.Sprintf("There is no plan file %q", file), "Nothing was done.",
			"to make one: requeen plan -out "+words.Argument(file))
	}
	return p, digest, err
}

// mayBeDamagedPlanFile reports whether an unreadable file may be a plan that was truncated or edited. It reports true if that
// can't be checked, as for a pipe.
func mayBeDamagedPlanFile(file string) bool {
	if info, err := os.Stat(file); err != nil || info.Mode()&fs.ModeNamedPipe != 0 {
		return true
	}
	f, err := os.Open(file)
	if err != nil {
		return true
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 4096))
	return err != nil || bytes.Contains(savedtext.ToUTF8(head), []byte(`"planned_at"`))
}

// isBackupIDOrLatest reports whether an argument is a backup's ID, or "latest".
func isBackupIDOrLatest(typed string) bool {
	_, err := layout.ParseBackupIDTime(typed)
	return typed == "latest" || err == nil
}

// CheckSameConfig returns an error for a plan that was made from another configuration.
func CheckSameConfig(cfg *schema.Config, p *document.Plan) error {
	if p.Cluster == cfg.Cluster.Name && p.ConfigSHA256 == cfg.SHA256 {
		return nil
	}
	row, _ := diag.Lookup(diag.ConfigurationDiffer)
	detail := fmt.Sprintf("The plan was made with another configuration (%.12s…, now %.12s…).", p.ConfigSHA256, cfg.SHA256)
	if p.Cluster != cfg.Cluster.Name {
		detail = fmt.Sprintf("The plan is for cluster %q, but this configuration is for %q.", p.Cluster, cfg.Cluster.Name)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ConfigurationDiffer, Summary: row.Title,
		Detail: detail + " Nothing was changed.", Remedy: row.Remedy}
}

// NewReview returns what a person needs to review a plan file and to apply it. chdir is the value of -chdir.
func NewReview(p *document.Plan, digest, file, chdir string) view.Review {
	return view.Review{Plan: p, Digest: digest, File: file, Dir: chdir, Approvals: document.CodesNeedingApproval(p)}
}
