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

// leftOut is the part of a place that a backup lacks, as the helper is given it. The fields are those of a DataRestore.
type leftOut struct{ Exclude, Apart []string }

// argument returns one line, or "" if nothing is left out.
func (l leftOut) argument() string {
	if len(l.Exclude)+len(l.Apart) == 0 {
		return ""
	}
	text, _ := json.Marshal(l) // of texts
	return string(text)
}

// tarClasses spells out the character classes that only tar knows.
var tarClasses = strings.NewReplacer("[:digit:]", "0-9", "[:lower:]", "a-z", "[:upper:]", "A-Z", "[:alpha:]", "a-zA-Z",
	"[:alnum:]", "a-zA-Z0-9", "[:xdigit:]", "0-9a-fA-F", "[:space:]", " \t-\r", "[:blank:]", " \t")

func (l leftOut) exclusion(place string) exclusion {
	patterns := lists.Map(l.Exclude, tarClasses.Replace)
	for _, dir := range l.Apart {
		if relative, isInside := strings.CutPrefix(dir, place+"/"); isInside {
			patterns = append(patterns, "/"+LiteralPattern(relative))
		}
	}
	return exclusion{patterns, OwnPlace{Exclude: patterns}.Source().IsExcluded}
}

// exclusion is the staging.Exclusion that matches as a backup does.
type exclusion struct {
	patterns []string
	matches  func(string) bool
}

func (e exclusion) Matches(name string) bool { return e.matches(name) }
func (e exclusion) MayMatchBelow(dir string) bool {
	return len(PatternsBelow(e.patterns, dir)) > 0 || e.matches(dir)
}

// excludedMain is "host-helper excluded prepare|keep|find LEFT-OUT PLACE OTHER". OTHER is the staged tree for prepare,
// and else the one that was set aside.
func excludedMain(args []string, stdout io.Writer) error {
	var l leftOut
	if len(args) != 4 || !slices.Contains([]string{"prepare", "keep", "find"}, args[0]) || json.Unmarshal([]byte(args[1]), &l) != nil {
		return errors.New("excluded needs an action, patterns and two paths")
	}
	place, other := args[2], args[3]
	switch args[0] {
	case "prepare":
		return staging.WithSwap(place, other, l.exclusion(place), (*staging.Swap).Prepare)
	case "keep":
		return staging.WithSwap(other, place, l.exclusion(place), (*staging.Swap).Keep)
	}
	return staging.WithSwap(other, place, l.exclusion(place), func(s *staging.Swap) error {
		first, err := s.FirstExcluded()
		return errors.Join(err, json.NewEncoder(stdout).Encode(first))
	})
}

// withExclusions returns the restore with the helper that keeps its excluded files in place. A host for which there is
// no helper can still fill an empty place, and leave mounts where they are.
func (h *Host) withExclusions(ctx context.Context, r DataRestore) (_ DataRestore, err error) {
	argument := leftOut{r.Exclude, r.Apart}.argument()
	if argument == "" || r.File || r.Fill {
		return r, nil
	}
	if r.helper, err = h.EnsureHelper(ctx); !errors.As(err, new(*HelperError)) {
		r.leftOut = argument
		return r, err
	}
	if len(r.Exclude) == 0 {
		return r, nil
	}
	if place, unknown := h.LookData(ctx, r); unknown != nil || place.Filled && !place.Replaced {
		return r, err
	}
	return r, nil
}

// ExcludedFileIn returns a file that patterns leave out of a place's backups, and that lies in a directory which was set
// aside from that place. It returns "" if there is none. The working files of databases don't count.
func (h *Host) ExcludedFileIn(ctx context.Context, aside, place string, patterns []string) (name string, _ error) {
	if len(patterns) == 0 {
		return "", nil
	}
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return "", err
	}
	out, err := h.Output(ctx, ssh.Command{Script: `[ ! -d "$4" ] || exec "$1" host-helper excluded find "$2" "$3" "$4"; echo '""'`,
		Args: []string{helper, leftOut{Exclude: patterns}.argument(), place, aside}, Root: true})
	if err == nil {
		err = json.Unmarshal([]byte(words.LastLine(out)), &name)
	}
	return name, err
}
