package operation

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// paths returns those of -files in their one form: clean, relative and sorted.
func (w Request) paths() (list []string) {
	for _, typed := range w.Files {
		list = append(list, path.Clean(strings.TrimLeft(typed, "/")))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// checkFiles refuses a -files that names nothing in one volume or directory.
func (w Request) checkFiles() error {
	refuse := func(summary, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: "requeen contacted nothing.", Remedy: remedy}
	}
	const find = "for the whole command, search for the file: requeen backup find NAME"
	hasOneSource := len(w.Only) == 1 && (strings.HasPrefix(w.Only[0], state.DataVolume+".") || strings.HasPrefix(w.Only[0], state.DataDirectory+"."))
	if len(w.Files) > 0 && (w.Restore == "" || !hasOneSource || len(w.Exclude) > 0) {
		return refuse("-files needs -restore, one volume or directory in -only, and no -exclude", find)
	}
	for _, p := range w.paths() {
		switch {
		case p == ".":
			return refuse("-files needs the path of a file or a folder", "to restore all of "+w.Only[0]+", leave out -files")
		case p == ".." || strings.HasPrefix(p, "../"):
			return refuse(fmt.Sprintf("%q lies outside of %s", p, w.Only[0]), find)
		case !utf8.ValidString(p):
			return refuse(fmt.Sprintf("%q is not UTF-8, which a plan needs", p), "name the folder that holds it")
		}
	}
	return nil
}

// choosesFiles looks up the files that a plan puts back in their backup, and reports whether st has changed by that.
func (s *Session) choosesFiles(ctx context.Context, p *plan.Plan, st *state.State, quiet bool) bool {
	at := slices.IndexFunc(p.Steps, func(step plan.Step) bool { return step.Kind == plan.RestoreFiles && len(step.DataRestore.Routes) == 0 })
	if at < 0 || len(st.Chosen) > 0 {
		return false
	}
	step := p.Steps[at]
	if !quiet {
		s.Noticef("Looking for the files in backup %s …\n", step.DataRestore.Backup)
	}
	choice := archive.NewChoice(step.DataRestore.Paths)
	err := s.countChosen(ctx, step, choice)
	chosen := state.ChosenFiles{Backup: step.DataRestore.Backup, Files: choice.Files, Bytes: choice.Bytes}
	var missing *archive.MissingError
	var unlinked *archive.UnlinkedError
	switch {
	case errors.As(err, &missing):
		chosen.Missing = missing.Paths
	case errors.As(err, &unlinked):
		chosen.Link, chosen.LinkTarget = unlinked.Path, unlinked.Target
	case err != nil:
		chosen.Problem = &state.Problem{Text: err.Error()}
		if ds := terminal.Explain(err); len(ds) > 0 {
			chosen.Problem = &state.Problem{Code: ds[0].Code, Text: strings.TrimSpace(words.Sentence(ds[0].Summary) + " " + ds[0].Detail), Remedy: ds[0].Remedy}
		}
	}
	st.Chosen = append(st.Chosen, chosen)
	return true
}

func (s *Session) countChosen(ctx context.Context, step plan.Step, choice *archive.Choice) error {
	repo, err := repository.Open(ctx, s.RepositoryOptions(s.cfg, *s.cfg.Repository(step.Repository), s.journal))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	r := step.DataRestore
	b, err := repo.Get(ctx, r.Backup)
	if err != nil {
		return err
	}
	held, err := catalog.SourceIn(&b, r.Kind+"."+r.Name)
	if err != nil {
		return err
	}
	return repo.WithSalvage(s.newSalvage(s.cfg)).CopyChosen(ctx, b.ID, *held, choice, nil)
}
