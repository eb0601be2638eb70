package workspace

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// InvalidAsOfError returns the error for a value of -as-of that can't be used.
func InvalidAsOfError(summary, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.PastUnreadable, Summary: summary,
		Detail: "Nothing was done.", Remedy: remedy}
}

// AsOfFlagSuffix returns the flag for a suggested command, with a space before it. It returns "" for an empty value.
func AsOfFlagSuffix(value string) string {
	if value == "" {
		return ""
	}
	return " " + cmdline.Flag("as-of", value)
}

// splitAsOf splits [NAME=]TIME or [NAME=]PATH. The prefix includes its "=".
func splitAsOf(value string) (prefix, past string) {
	if name, rest, found := strings.Cut(value, "="); found && schema.IsName(name) {
		return name + "=", rest
	}
	return "", value
}

// repositoryAsOf returns repository.Options.AsOf for one repository, given the value of -as-of.
func repositoryAsOf(r schema.Repository, value string) string {
	if value == "" {
		return ""
	}
	prefix, past := splitAsOf(value)
	scheme, _, _ := strings.Cut(strings.ToLower(r.URL), ":")
	isSupported := scheme == "s3"
	if path.IsAbs(past) {
		isSupported = scheme == "file" || scheme == "sftp"
	}
	if isSelected := prefix == "" || prefix == r.Name+"="; isSupported && isSelected {
		return past
	}
	return repository.AsOfEmptyView
}

// ResolveAsOf validates the option AsOf, makes its time absolute, and applies it to repositories.
func (o *Options) ResolveAsOf(repositories []schema.Repository) error {
	if o.AsOf == "" {
		return nil
	}
	prefix, past := splitAsOf(o.AsOf)
	switch at, isTime := state.ParseBackupCutoffTime(past, o.Now().Local()); {
	case isTime && at.After(o.Now()):
		return InvalidAsOfError("-as-of is in the future: "+words.LocalTime(at),
			"name an earlier time. A day without a time of day means the end of that day")
	case isTime:
		past = at.UTC().Format(time.RFC3339)
	case !path.IsAbs(past):
		return InvalidAsOfError(fmt.Sprintf("-as-of %q is neither a time nor an absolute path", past),
			`write yesterday, 12h, 3d, 2026-03-10, "2026-03-10 14:00", or a snapshot's path`)
	}
	o.AsOf = prefix + past
	var names, readable []string
	leftOut := ""
	for i, r := range repositories {
		names = append(names, r.Name)
		repositories[i].AsOf = repositoryAsOf(r, o.AsOf)
		if repositories[i].AsOf == past {
			readable = append(readable, r.Name)
		} else {
			leftOut += fmt.Sprintf(" Repository %q is skipped.", r.Name)
		}
	}
	switch name := strings.TrimSuffix(prefix, "="); {
	case name != "" && !slices.Contains(names, name):
		return InvalidAsOfError(fmt.Sprintf("-as-of names the unknown repository %q", name),
			words.DidYouMean(name, names, "use the name of a repository block, or leave out "+prefix))
	case len(readable) == 0:
		return InvalidAsOfError("No repository can be read as of "+o.AsOf,
			"give a time for an s3:// repository, or a snapshot's path for a file:// or sftp:// one. "+
				"For other kinds of storage, restore the old versions with the provider's tools")
	case len(readable) > 1 && path.IsAbs(past):
		return InvalidAsOfError("The snapshot may belong to "+strings.Join(readable, " or "),
			"name its repository: -as-of "+words.Argument(readable[0]+"="+past))
	}
	o.Noticef("Reading the backups as of %s.%s Other commands that read them need%s too.\n",
		past, leftOut, AsOfFlagSuffix(o.AsOf))
	return nil
}

// SwitchRepositoriesToAsOf switches the repositories to a resolved value of -as-of, or to the present for "". A change
// replaces the DecryptedBackupCache. The returned function switches back.
func (w *Workspace) SwitchRepositoriesToAsOf(value string) (switchBack func()) {
	before := w.AsOf
	if value != before {
		w.AsOf, w.ArgsForAsOfSuggestion = value, nil
		w.decryptedBackupCache.hasAsOfChanged = true
		w.decryptedBackupCache = newDecryptedBackupCache()
		for i, r := range w.config.Repositories {
			w.config.Repositories[i].AsOf = repositoryAsOf(r, value)
		}
	}
	return func() { w.SwitchRepositoriesToAsOf(before) }
}

// SwitchRepositoriesToPlansAsOf calls SwitchRepositoriesToAsOf with the value that a plan's steps need. A restore that
// began without -as-of may be continued with it.
func (w *Workspace) SwitchRepositoriesToPlansAsOf(p *document.Plan) (switchBack func()) {
	onlyRestores := len(BackupIDsRestoredByPlan(p)) > 0 && !slices.ContainsFunc(p.Steps, document.Step.Writes)
	if p.AsOf == "" && onlyRestores {
		return w.SwitchRepositoriesToAsOf(w.AsOf)
	}
	return w.SwitchRepositoriesToAsOf(p.AsOf)
}

// SuggestAsOfForLostBackups warns that a repository has lost backups, and prints the command that reads it as it was at
// a time. It does nothing if at is "".
func (w *Workspace) SuggestAsOfForLostBackups(name, at string) {
	if at == "" {
		return
	}
	w.suggestedAsOfCommand = "requeen " + strings.Join(lists.Map(w.ArgsForAsOfSuggestion, words.Argument), " ") +
		AsOfFlagSuffix(at)
	w.Screen(w.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.OldVersions,
		Summary: fmt.Sprintf("Repository %q has lost backups, but its bucket has their old versions", name),
		Detail: "The last backup before the loss was stored at " + at +
			". After a break-in, see: requeen explain break-in",
		Remedy: "to read the bucket as it was then:\n  " + w.suggestedAsOfCommand}})
}

// SuggestAsOfOnce calls SuggestAsOfForLostBackups for each declared repository that has lost backups. It does so once,
// and only if the command accepts -as-of.
func (w *Workspace) SuggestAsOfOnce(ctx context.Context) {
	if len(w.ArgsForAsOfSuggestion) == 0 {
		return
	}
	open, _ := w.OpenRepositories(ctx, w.OnlyRepositoryName, "") // the command reports that failure
	for name, repo := range open.RepositoriesByName {
		w.SuggestAsOfForLostBackups(name, repo.AsOfTimeBeforeLoss(ctx))
		_ = repo.Close()
	}
	w.ArgsForAsOfSuggestion = nil
}

// SuggestedAsOfCommand returns the command that SuggestAsOfForLostBackups has printed, or "".
func (w *Workspace) SuggestedAsOfCommand() string { return w.suggestedAsOfCommand }
