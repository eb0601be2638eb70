package host

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/staging"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// backupExclusions lists the files and directories of a restore target that the backup does not contain. It is passed
// to the helper process as JSON. Exclude holds file patterns, and Apart holds the paths of directories whose contents
// were skipped.
type backupExclusions struct{ Exclude, Apart []string }

// jsonArgumentForHelper returns the exclusions as one line of JSON for the helper's command line, or "" if there are none.
func (l backupExclusions) jsonArgumentForHelper() string {
	if len(l.Exclude)+len(l.Apart) == 0 {
		return ""
	}
	text, _ := json.Marshal(l) // Strings always marshal.
	return string(text)
}

// posixClassExpander replaces POSIX character classes in a glob, which only tar understands, with the equivalent
// ranges.
var posixClassExpander = strings.NewReplacer(
	"[:digit:]", "0-9", "[:lower:]", "a-z", "[:upper:]", "A-Z", "[:alpha:]", "a-zA-Z",
	"[:alnum:]", "a-zA-Z0-9", "[:xdigit:]", "0-9a-fA-F", "[:space:]", " \t-\r", "[:blank:]", " \t")

func (l backupExclusions) matcher(target string) exclusionMatcher {
	patterns := lists.Map(l.Exclude, posixClassExpander.Replace)
	for _, dir := range l.Apart {
		if relative, isInside := strings.CutPrefix(dir, target+"/"); isInside {
			patterns = append(patterns, "/"+EscapeGlob(relative))
		}
	}
	return exclusionMatcher{patterns, LocalBackupSource{ExcludePatterns: patterns}.ChangeDetectionSource().IsExcluded}
}

// exclusionMatcher implements staging.Exclusion with the same pattern matching that a backup uses.
type exclusionMatcher struct {
	patterns []string
	matches  func(string) bool
}

func (e exclusionMatcher) Matches(name string) bool { return e.matches(name) }
func (e exclusionMatcher) MayMatchBelow(dir string) bool {
	return len(ExcludePatternsForSubdirectory(e.patterns, dir)) > 0 || e.matches(dir)
}

// runExcludedSubcommand implements "host-helper excluded prepare|keep|find EXCLUSIONS TARGET OTHER", which preserves a
// restore target's excluded files. OTHER is the staged tree for prepare, and the former tree that was set aside for
// keep and find.
func runExcludedSubcommand(args []string, stdout io.Writer) error {
	var l backupExclusions
	isValid := len(args) == 4 && slices.Contains([]string{"prepare", "keep", "find"}, args[0])
	if !isValid || json.Unmarshal([]byte(args[1]), &l) != nil {
		return errors.New("excluded needs an action, patterns and two paths")
	}
	target, other := args[2], args[3]
	switch args[0] {
	case "prepare":
		return staging.WithExcludedEntryMover(target, other, l.matcher(target), (*staging.ExcludedEntryMover).PrepareCarryOver)
	case "keep":
		return staging.WithExcludedEntryMover(other, target, l.matcher(target), (*staging.ExcludedEntryMover).CarryOverExcluded)
	}
	return staging.WithExcludedEntryMover(other, target, l.matcher(target), func(s *staging.ExcludedEntryMover) error {
		first, err := s.FirstExcludedPathInOldTree()
		return errors.Join(err, json.NewEncoder(stdout).Encode(first))
	})
}

// withExcludedFilesPreserved returns r set up so that the helper binary preserves the files that the backup excluded.
// If no helper binary is available for the host, a restore is still allowed if it fills an empty target or only has to
// leave mounts in place.
func (h *Host) withExcludedFilesPreserved(ctx context.Context, r DataRestore) (_ DataRestore, err error) {
	argument := backupExclusions{r.Exclude, r.Apart}.jsonArgumentForHelper()
	if argument == "" {
		return r, nil
	}
	if r.File || r.Fill {
		return r, nil
	}
	if r.helper, err = h.EnsureHelper(ctx); !errors.As(err, new(*HelperError)) {
		r.leftOut = argument
		return r, err
	}
	if len(r.Exclude) == 0 {
		return r, nil
	}
	place, lookErr := h.LookData(ctx, r)
	hasFormerData := place.Filled && !place.Replaced
	if lookErr != nil || hasFormerData {
		return r, err
	}
	return r, nil
}

// FindExcludedFile searches aside, a directory of former data that a restore has set aside from the given target, for a
// file that patterns exclude from backups. It returns the name of one such file, or "" if there is none. The working
// files of databases don't count.
func (h *Host) FindExcludedFile(ctx context.Context, aside, target string, patterns []string) (name string, _ error) {
	if len(patterns) == 0 {
		return "", nil
	}
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return "", err
	}
	out, err := h.Output(ctx, ssh.Command{
		Script: `[ ! -d "$4" ] || exec "$1" host-helper excluded find "$2" "$3" "$4"; echo '""'`,
		Args:   []string{helper, backupExclusions{Exclude: patterns}.jsonArgumentForHelper(), target, aside}, Root: true,
	})
	if err == nil {
		err = json.Unmarshal([]byte(words.LastLine(out)), &name)
	}
	return name, err
}
