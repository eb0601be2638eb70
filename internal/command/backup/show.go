package backup

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
)

// ListBackups shows the backups of each repository.
func (s *Commands) ListBackups(ctx context.Context, verbose bool) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	var list []state.Repository
	var unlisted []error
	for _, repo := range open.RepositoriesInConfigOrder() {
		seen := state.Repository{Name: repo.Name(), URL: s.Config().Repository(repo.Name()).URL, Looked: state.Present}
		seen.Backups, err = repo.List(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			seen.Looked, seen.Problem, seen.Backups = state.Absent, unlistedFor(err), []state.Backup{}
			unlisted = append(unlisted, err)
		}
		if err == nil && len(seen.Backups) == 0 {
			seen.FirstUse, _ = repo.FirstUse()
		}
		list = append(list, seen)
	}
	if len(unlisted) == 0 {
		defer s.SuggestAsOfOnce(ctx)
	}
	state.PropagateDrillResults(list)
	if s.JSON {
		return errors.Join(terminal.WriteJSONLines(s.Out, list), errors.Join(unlisted...))
	}
	screen := s.ScreenOf(s.Out)
	screen.Verbose = verbose
	screen.Backups(list, s.Now())
	return errors.Join(unlisted...)
}

// unlistedFor is why a repository could not be looked at, for whoever reads the list.
func unlistedFor(err error) *state.Problem {
	var d diag.Diagnostic
	if !errors.As(err, &d) {
		return &state.Problem{Code: diag.RepositoryUnusable, Text: err.Error()}
	}
	return &state.Problem{Code: d.Code, Text: d.Summary, Remedy: d.Remedy}
}

// ShowOptions are the options of ShowBackup.
type ShowOptions struct {
	Contents bool     // decrypt the backup and list its objects, if the keys are here
	All      bool     // every source, not only the largest
	Verbose  bool     // also identifiers, raft positions and hashes
	Reveal   []string // the secrets whose values are shown
}

// ShowBackup shows what a backup contains.
func (s *Commands) ShowBackup(ctx context.Context, opts ShowOptions, id string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	repo, b, err := open.FindWhole(ctx, id, catalog.AnyBackup)
	if err != nil {
		return err
	}
	if b.Problem != nil && b.FormatVersion == 0 {
		return diag.Diagnostic{Severity: diag.Error, Code: b.Problem.Code, Summary: "Backup " + b.ID + " can't be shown",
			Detail: words.Sentence(b.Problem.Text), Remedy: b.Problem.Remedy}
	}
	shown := shownBackup{Backup: b}
	var secrets map[string][]byte
	screen := s.ScreenOf(s.Out)
	screen.All, screen.Verbose = opts.All, opts.Verbose
	if opts.Contents || len(opts.Reveal) > 0 {
		list, values, why, err := s.contents(ctx, repo, b, opts.Reveal)
		if err == nil {
			err = s.revealed(b.ID, opts.Reveal, values)
		}
		if err != nil {
			return err
		}
		shown.Holds, shown.NotOpened, secrets = held(list), why, values
		if why == "" {
			if shown.Backup, err = contents.WithDecryptedTableNames(ctx, repo, b); err != nil {
				shown.NotOpened = "the names of its tables: " + err.Error()
			}
		}
		if !s.JSON {
			screen.Backup(b, repo.Name(), s.Now())
			screen.Contents(list)
		}
	} else if !s.JSON {
		screen.Backup(b, repo.Name(), s.Now())
	}
	if s.JSON {
		if len(secrets) > 0 {
			shown.Revealed = inBase64(secrets)
		}
		return terminal.WriteJSONLines(s.Out, shown)
	}
	screen.WriteDatabaseTables(shown.Backup)
	if shown.NotOpened != "" {
		fmt.Fprintf(s.Out, "  not decrypted: %s\n", shown.NotOpened)
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		fmt.Fprintf(s.Out, "  value of secret %s: %s\n", terminal.PrintableText(name), terminal.PrintableText(string(secrets[name])))
	}
	return nil
}

// heldObject is an object that a backup holds, for a program. Nothing of a secret but
// its name, ID and labels is in it.
type heldObject struct {
	Kind   string            `json:"kind"`
	ID     string            `json:"id"`
	Name   string            `json:"name"`
	Fields map[string]string `json:"fields,omitempty"`
	SHA256 string            `json:"data_sha256,omitempty"` // of a config's data
}

// shownBackup is a manifest with what the backup holds, where it was opened.
type shownBackup struct {
	state.Backup
	Holds     []heldObject `json:"holds,omitempty"`
	NotOpened string       `json:"not_opened,omitempty"` // why it was not
	// Revealed are the values of the secrets that -reveal named, in base64.
	Revealed map[string]string `json:"revealed,omitempty"`
}

// contents opens a backup where identity and key are at hand; why says why not.
func (s *Commands) contents(ctx context.Context, repo *repository.Repository, b state.Backup, reveal []string) (list []state.Spec, secrets map[string][]byte, why string, err error) {
	remedy := "set identity in the repository block, and cluster.unlock_key if the swarm was auto-locked"
	if cfg := s.Config().Repository(repo.Name()); cfg == nil || !workspace.CanDecrypt(s.Config(), *cfg, &b) {
		why = "the key (identity) or the unlock key is missing, so requeen can't list the backup's contents"
	} else if b.Problem != nil {
		why, remedy = b.Problem.Text, "use another backup: requeen backup list"
	}
	if why == "" {
		if list, secrets, err = contents.Contents(ctx, repo, b, workspace.UnlockKey(s.Config()), reveal); err == nil || len(reveal) > 0 {
			return list, secrets, "", err
		}
		why = err.Error()
	}
	if len(reveal) > 0 {
		return nil, nil, "", diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " can't be decrypted, so requeen can't show the secret",
			Detail: words.Sentence(why), Remedy: remedy}
	}
	return nil, nil, why, nil
}

func held(list []state.Spec) []heldObject {
	var out []heldObject
	for _, s := range list {
		o := heldObject{Kind: s.Kind, ID: s.ID, Name: s.Name, Fields: map[string]string{}}
		for path, f := range s.Fields {
			if f.SHA256 == "" {
				o.Fields[path] = f.Value
			}
		}
		if s.Kind == "config" {
			o.SHA256 = s.Fields["data"].SHA256
		}
		out = append(out, o)
	}
	sort.SliceStable(out, func(i, j int) bool { return heldKey(out[i]) < heldKey(out[j]) })
	return out
}

// heldKey is the place of an object in a list: nodes may share a name.
func heldKey(o heldObject) string { return o.Kind + "\x00" + o.Name + "\x00" + o.ID }

// revealed checks that every secret that is asked for is there, and warns where it can
// be seen that a value follows.
func (s *Commands) revealed(id string, asked []string, secrets map[string][]byte) error {
	if len(asked) == 0 {
		return nil
	}
	var missing []string
	for _, name := range asked {
		if _, there := secrets[name]; !there && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + id + " does not contain the secret " + words.Choices(missing),
			Detail: "Secrets from a secret driver are never backed up.",
			Remedy: words.DidYouMean(missing[0], slices.Sorted(maps.Keys(secrets)), "to list its secrets: requeen backup show "+id)}
	}
	fmt.Fprintf(s.Err, "Warning: the output shows the value of %s. Keep it out of logs, tickets and shell histories.\n", words.Choices(asked))
	return nil
}

func inBase64(secrets map[string][]byte) map[string]string {
	out := map[string]string{}
	for name, value := range secrets {
		out[name] = base64.StdEncoding.EncodeToString(value)
	}
	return out
}
