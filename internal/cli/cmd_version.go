package cli

import (
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// version tells one program from another, so that hosts get the newer one: a release by its number,
// another build by its commit, and one that no commit describes by what was built. Main may
// set it.
var version = builtFrom().version()

// build is what the Go toolchain notes in a program.
type build struct {
	module   string // as v0.1.0, with a commit's date and name where no release is
	commit   string
	date     time.Time
	changed  bool // files were not as in the commit
	platform string
	compiler string
}

func builtFrom() build {
	b := build{platform: runtime.GOOS + "/" + runtime.GOARCH, compiler: runtime.Version()}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	if info.Main.Version != "(devel)" {
		b.module = info.Main.Version
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.commit = s.Value
		case "vcs.time":
			b.date, _ = time.Parse(time.RFC3339, s.Value)
		case "vcs.modified":
			b.changed = s.Value == "true"
		}
	}
	return b
}

func (b build) version() string {
	if b.module != "" && !b.changed {
		return strings.TrimPrefix(b.module, "v")
	}
	return "0.1.0-dev+" + contentID()
}

// contentID is short for all that a program is made of: equal programs have the same.
func contentID() string {
	path, err := os.Executable()
	if err != nil {
		return "unknown"
	}
	file, err := elf.Open(path)
	if err != nil {
		return "unknown"
	}
	defer file.Close()
	note := file.Section(".note.go.buildid")
	if note == nil {
		return "unknown"
	}
	id, err := note.Data()
	if err != nil {
		return "unknown"
	}
	sum := sha256.Sum256(id)
	return hex.EncodeToString(sum[:6])
}

// String is what a person sees after "requeen version".
func (b build) String() string {
	text := fmt.Sprintf("%s\non %s, built by %s", version, b.platform, b.compiler)
	if b.commit != "" {
		text += " from commit " + b.commit[:min(12, len(b.commit))]
	}
	if !b.date.IsZero() {
		text += " of " + b.date.UTC().Format(time.DateOnly)
	}
	if b.changed {
		text += ", with changes"
	}
	return text
}

func newVersionCommand(a *app) *cobra.Command {
	asJSON := false
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long: `Prints the version of this program, its commit and date, and the platform.

Hosts with a schedule run a copy of this program. If your version differs from theirs,
the next plan updates the copy.`,
		Example: `  requeen version
  requeen version -json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			b := builtFrom()
			if !asJSON {
				_, err := fmt.Fprintf(a.Out, "requeen version %s\n", b)
				return err
			}
			var date string
			if !b.date.IsZero() {
				date = b.date.UTC().Format(time.RFC3339)
			}
			return json.NewEncoder(a.Out).Encode(struct {
				FormatVersion int    `json:"format_version"`
				Version       string `json:"version"`
				Commit        string `json:"commit,omitempty"`
				CommittedAt   string `json:"committed_at,omitempty"`
				Changed       bool   `json:"changed,omitempty"`
				Platform      string `json:"platform"`
				Go            string `json:"go"`
			}{1, version, b.commit, date, b.changed, b.platform, b.compiler})
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}
