// Package docs is the manual. The program holds the pages of the worst day, and those that explain
// words: of a message, and of a configuration.
package docs

import (
	_ "embed" // the pages
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// Guide is a page that the program holds: who has nothing but the program has it, too.
type Guide struct {
	Name  string // the topic of requeen explain; for a whole page, its file name without .md
	Short string
	Text  string // in Markdown
}

// Guides are the page on recoveries, those to which it sends people who can't use it, and references.
var Guides = []Guide{
	{"recovery", "Bring back a swarm that is down, has no leader, or lost managers", recovery},
	{"new-hosts", "Bring applications back on hosts that replace lost ones", newHosts},
	{"break-in", "Recover after an intruder has deleted or changed the backups", breakIn},
	{"bring-back", "Bring back a deleted service, secret or stack",
		section(rollBack, "Restore a deleted stack, service or secret")},
	{"restore-data", "Restore a volume, a directory or a database", restoreData},
	{"roll-back", "Roll an application back after a bad release", rollBack},
	{"panels", "Use requeen with CapRover, Dokploy or Portainer", panels},
	{"one-file", "Find a file in the backups, and put it back", section(restoreData, "Restore a single file")},
	{"maintenance", "Reboot hosts and upgrade Docker", maintenance},
	{"move", "Move to another server", move},
	{"staging", "Run a copy of a cluster, for staging or as a trial", staging},
	{"import", "Restore a backup that was made without requeen",
		section(restoreByHand, "Import a backup made without requeen")},
	{"restore-by-hand", "Restore a backup where requeen can't run", restoreByHand},
	{"protect-bucket", "Keep an intruder from deleting the backups", protectBucket},
	{"latest", "Which backup latest means, and which copy is restored", latest},
	{"restores", "What a restore selects, and what happens to excluded data", restores},
	{"codes", "What each RQ code means, and what to do", diag.Guide()},
	{"language", "The configuration language: blocks, attributes and functions", language},
}

// GuideOf finds a guide by its name.
func GuideOf(name string) (Guide, bool) {
	for _, g := range Guides {
		if g.Name == name {
			return g, true
		}
	}
	return Guide{}, false
}

// section returns a second-level section of a page as a page of its own.
func section(page, heading string) string {
	_, text, _ := strings.Cut(page, "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	return "# " + heading + "\n" + strings.ReplaceAll(text, "\n### ", "\n## ")
}

var (
	//go:embed how-to/recovery.md
	recovery string
	//go:embed how-to/new-hosts.md
	newHosts string
	//go:embed how-to/break-in.md
	breakIn string
	//go:embed how-to/restore-data.md
	restoreData string
	//go:embed how-to/roll-back.md
	rollBack string
	//go:embed how-to/panels.md
	panels string
	//go:embed how-to/maintenance.md
	maintenance string
	//go:embed how-to/move.md
	move string
	//go:embed how-to/staging.md
	staging string
	//go:embed how-to/restore-by-hand.md
	restoreByHand string
	//go:embed how-to/protect-bucket.md
	protectBucket string
	//go:embed reference/latest.md
	latest string
	//go:embed reference/restores.md
	restores string
	//go:embed reference/language.md
	language string
)
