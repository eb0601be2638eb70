package main

import (
	"fmt"
	"io"
	"strings"
)

const intro = `# What requeen costs

<!-- Rendered from internal/lab/bench/results.json; don't edit. -->

Each row compares requeen with the way without it. Values are medians of n rounds. The ratio is requeen's
value divided by the other's in the same round: its median, then its range.

`

const method = `
## Method

The two sides take turns in one run, and all hosts share one virtual machine. Its times vary, so go by the
ratios. ` + "`" + `make bench` + "`" + ` measures everything, as root on an idle Debian 12 machine, and fails if a median ratio breaks
its bound. ` + "`" + `go run ./internal/lab/bench -only plan` + "`" + ` measures one section.
[results.json](../internal/lab/bench/results.json) has every value.
`

// about has the heading of each section, and says how it is measured.
var about = map[string]struct{ title, method string }{
	sectionApplications: {"From empty hosts until the application answers", `The sample application (` + "`" + `requeen lab app` + "`" + `) runs on three managers, which lose every disk and boot with their
old names and addresses. The clock runs from the first command until the page counts all rows and files.
requeen runs ` + "`" + `plan` + "`" + ` and ` + "`" + `apply` + "`" + `, decrypts and checks; the new cluster's first backup is not waited for. The script
runs ` + "`" + `docker load` + "`" + ` and ` + "`" + `tar xz` + "`" + ` on one host after another, unencrypted, then the documented restore of the swarm.`},
	sectionDatabase: {"PostgreSQL", `One table with a primary key, in a running server that nothing writes to. ` + "`" + `requeen apply -backup` + "`" + ` also backs up
the swarm and encrypts; the restore checks the archive, and stops and starts the service. By hand it is
` + "`" + `pg_dump -Fc -Z0 | zstd` + "`" + ` and ` + "`" + `zstd -d | pg_restore` + "`" + ` through ssh, unencrypted. A restore ends when the last row can be read.

` + "`make bench`" + ` does not enforce the two aims. Most of the time goes into ssh and zstd.
One small index is the best case for a dump: requeen copies the index, and pg_restore has little to build.`},
	sectionDowntime: {"Engine down in a stopped backup", `The gap in the answers of a drained manager to a ping every 5 ms. The bare way stops and starts ` + "`" + `docker.socket` + "`" + ` and
` + "`" + `docker.service` + "`" + `; the script runs ` + "`" + `tar czf` + "`" + ` on the swarm directory in between. Of three managers a follower is measured.
It answers only once the leader has reconnected, which adds zero to four seconds by chance, so those rows have no bound.`},
	sectionLive: {"Slowest answers in a live backup", `The only manager is pinged every 5 ms, and has to answer each time. The figure is the 99th percentile of the answer
times, during the backup and for as long right after it.`},
	sectionMemory: {"Memory to back up the swarm", `An ` + "`" + `apply` + "`" + ` needs the sum of two figures where it runs: its peak resident memory, and the plaintext of the swarm
directory, which it keeps in a directory in memory (sampled every 20 ms).`},
	sectionRecovery: {"From a loss to three managers", `From the moment at which the loss shows until the leader reports three reachable managers. The lost managers return
with new disks. requeen runs ` + "`" + `plan` + "`" + ` and ` + "`" + `apply` + "`" + `; the drill boots the same backup on a worker. The documented procedure
is a script: ` + "`" + `docker swarm init --force-new-cluster` + "`" + `, after a loss of all on the restored copy, then one join after another.

The procedure mostly waits: 10 to 20 s for an election, and after a restore 20 s more for the other managers.
requeen mostly works, so a slower machine raises the ratio.`},
	sectionPlan: {"Time of a plan", `` + "`" + `requeen plan` + "`" + ` on a swarm of fifty nodes, with all of them declared or only the three managers. Fifty machines
of their own would answer sooner. Most of requeen's and ssh's own work is ssh's key exchange, once for each host.`},
	sectionHistory: {"Time of a plan with a year of backups", "`requeen plan` on one manager and three workers, with a `file://` repository in a warm cache. The backups are\n" +
		"copies of a real one with full archives, each a day older. With `verify_key` every signature is checked."},
	sectionIncremental: {"Incremental storage", "One volume of mixed data on one host, with `incremental = true` and a `file://` repository. Before each night 1 % of the\n" +
		"bytes are overwritten: every hundredth small file, and a part of one large file of each kind. requeen's figures are those of\n" +
		"a whole `apply`, which also plans and backs up the swarm. By hand, restic runs on the same host and writes to the same\n" +
		"disk through `sftp:`. A restore goes into the emptied volume.\n\n" +
		"The application is unavailable for the longest gap in a file to which it writes every 50 ms. Memory is the sum of requeen\n" +
		"and the restic that it starts on its own machine, sampled every 20 ms."},
	sectionLarge: {"Incremental storage of a large volume", "The same with more data, in 277,000 files. It needs 2.5 times their size on the disk.\n\n" +
		"Of the second night, 70 % are restic's backup, 15 % its check of the new snapshot, 5 % two searches through the files, and the\n" +
		"rest the plan and the swarm's own backup. Of a restore, 96 % are restic's, through ssh. Of the pause, 86 % are restic's second\n" +
		"walk through the files. The check also takes most of the memory: it holds restic's index.\n" +
		"The night with a writing application follows the restore, so it reads all files again."},
	sectionSnapshots: {"Pause on btrfs and XFS", "The application of [Incremental storage](#incremental-storage), with its data in a directory of a file system on a loop device."},
	sectionFinding: {"Time of a plan that finds the applications' data", `` + "`" + `requeen plan` + "`" + ` on one manager and three workers. With ` + "`" + `applications {}` + "`" + ` it asks every node for its volumes,
containers and images, and measures the sources that no backup lists.`},
	sectionSize: {"Size", `The stripped, static program of ` + "`" + `make build` + "`" + `, and the programs of the lab's engine.`},
	sectionArchive: {"Archive of a directory", `Mixed data without duplicates, from a warm cache into a durable archive on the same disk. Throughput does not count
holes. requeen compresses, encrypts, hashes and reads back what the host's tar writes. The others are
` + "`" + `tar -S -cf - . | zstd` + "`" + `, the same with ` + "`" + `age` + "`" + `, and ` + "`" + `restic backup` + "`" + ` into a new repository. Memory is sampled every 10 ms.
Memory and processor time are the sums of all processes.`},
}

const tableHead = "| what | requeen | compared with | ratio | n | bound |\n|---|---|---|---|---|---|\n"

// text is docs/performance.md: one table of all figures, then the method of each section.
func (r *Results) text() string {
	var b strings.Builder
	b.WriteString(intro + tableHead)
	for _, s := range r.Sections {
		title := about[s.Name].title
		fmt.Fprintf(&b, "| **[%s](#%s)** ||||||\n", title, anchor(title))
		s.writeRows(&b)
	}
	for _, name := range r.missing() {
		fmt.Fprintf(&b, "| **%s** | not measured yet: `-only %s` |||||\n", about[name].title, name)
	}
	b.WriteString(method)
	noted := map[string]bool{} // sections that measure the same runs have the same notes
	for _, s := range r.Sections {
		fmt.Fprintf(&b, "\n### %s\n\n%s\n", about[s.Name].title, about[s.Name].method)
		for _, n := range s.Notes {
			if !noted[n] {
				b.WriteString(n + "\n")
			}
			noted[n] = true
		}
		engine := ""
		if s.Engine != "" {
			engine = "engine " + s.Engine + ", "
		}
		fmt.Fprintf(&b, "\n*`%s`, %s: %s%s.*\n", s.Name, s.Made, engine, s.Machine)
	}
	return b.String()
}

// anchor returns the fragment of a link to a heading.
func anchor(title string) string {
	return strings.NewReplacer(" ", "-", "'", "").Replace(strings.ToLower(title))
}

// writeRows writes the section's rows of the table. A figure of requeen's that is compared
// several times stands in the first of these rows only.
func (s *Section) writeRows(w io.Writer) {
	for i, r := range s.Rows {
		ours := "||"
		if i == 0 || r.What != s.Rows[i-1].What {
			ours = fmt.Sprintf("| %s | %s ", cell(r.What), r.Ours.middle())
		}
		sp := r.spread()
		ratio := fmt.Sprintf("**%.2f**", sp.Median)
		if sp.N > 1 {
			ratio += fmt.Sprintf(" (%.2f–%.2f)", sp.Min, sp.Max)
		}
		fmt.Fprintf(w, "%s| %s: %s | %s | %d |%s|\n", ours, cell(r.Other.Label), r.Other.middle(), ratio, sp.N, r.verdict())
	}
}

// verdict returns the cell that says whether a row keeps its bound or reaches its aim.
func (r *Row) verdict() string {
	median, aim := r.spread().Median, r.Aim
	switch {
	case r.Bound != nil && r.Bound.holds(median):
		return fmt.Sprintf(" %s, kept ", r.Bound)
	case r.Bound != nil:
		return fmt.Sprintf(" %s, **broken** ", r.Bound)
	case aim != nil && aim.holds(median):
		return fmt.Sprintf(" aim: %s, reached ", aim)
	case aim != nil:
		return fmt.Sprintf(" aim: %s, **not reached** ", aim)
	}
	return ""
}

// cell is text in a cell of a table, of which a pipe would begin the next.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// middle is a series' median with its unit.
func (s *Series) middle() string {
	m := spreadOf(s.Values).Median
	switch {
	case s.Unit == "s" && m < 0.1:
		return fmt.Sprintf("%.1f ms", 1e3*m)
	case s.Unit == "s":
		return fmt.Sprintf("%.2f s", m)
	case s.Unit == "bytes/s":
		return fmt.Sprintf("%.0f MB/s", m/1e6)
	case m >= 10e6:
		return fmt.Sprintf("%.0f MB", m/1e6)
	case m >= 1e6:
		return fmt.Sprintf("%.1f MB", m/1e6)
	default:
		return fmt.Sprintf("%.0f KB", m/1e3)
	}
}
