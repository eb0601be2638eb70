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
its bound. ` + "`" + `go run ./internal/lab/bench -only plan` + "`" + ` measures one section; commas separate several. ` + "`-help`" + ` lists the sizes that can be changed.
The steps on the ordinary server and beside a writing application leave their output and their ` + "`RQ_LOG`" + ` in ` + "`bin/bench-logs`" + `.
[results.json](../../internal/lab/bench/results.json) has every value.
The recovery of three managers from full archives has no row, because it breaks its bound of 0.35: it takes 35 s, which is 0.45 times a script (2 rounds).
The script waits for about half of its time, so a slower machine raises the ratio.
`

// about has the heading of each section, and says how it is measured.
var about = map[string]struct{ title, method string }{
	sectionServerRecovery: {"Recovery of an ordinary server", "The server of `requeen lab server` is one manager with 20 stacks and 20 images on two bases. Five stacks have a database:\n" +
		"three PostgreSQL, a MariaDB and a Redis. requeen has the configuration that `requeen init` writes.\n" +
		"[The script](../../internal/lab/bench/server.sh) runs on the host: the databases' own tools, one `docker save`, and one run of restic.\n" +
		"Both store in the same S3 server.\n\n" +
		"The host loses every disk, and boots with its old name and address. The clock runs from the first command until each\n" +
		"application has counted all of its files and rows. Their checksums must then be those of before. requeen runs `plan` and `apply`;\n" +
		"the new cluster's first backup is not counted. The script restores the data and images, and then the swarm as Docker's guide says, but\nwithout `docker-state.json`: with that file Docker often rejects the tasks.\n" +
		"requeen shares the two cores with the host, and the data pass through it and ssh. It spends about a tenth of its time on the plan and the swarm, and two thirds on\n" +
		"the images and data, side by side. The rest is the start of the services."},
	sectionServerMedia: {"Recovery beside a large volume", "The [ordinary server](#recovery-of-an-ordinary-server) gets one more application, whose files don't compress. The clock stops\n" +
		"when the other 20 answer. Both times are requeen's. The large volume has to come back, too."},
	sectionServerNights: {"Nights of an ordinary server", "`requeen apply -backup` and the script back up the [ordinary server](#recovery-of-an-ordinary-server). Before a second night every\n" +
		"hundredth file and row is rewritten. A proxy before the S3 server counts the requests, and delays each one by 40 ms where the row says so.\n" +
		"Each of requeen's backups has to list a good copy of every source."},
	sectionServerRows: {"Counting rows", "Nights without changes on the [ordinary server](#recovery-of-an-ordinary-server), in turn with and without `RQ_COUNT_ROWS=off`."},
	sectionServerStorage: {"Images and many sources", "The [ordinary server](#recovery-of-an-ordinary-server) with 2 MB of files. For the first row, `exclude` leaves only the images and the swarm\n" +
		"in requeen's backup. For the second, each application gets ten times as many volumes and directories."},
	sectionHourly: {"Hourly runs", "Twelve services have 36 volumes of 6 MB. Twelve files change before each run of `init -schedule hourly`, which backs up from the host\n" +
		"to an S3 server and deletes the oldest of 40 backups. The day's read-back and pruning are done, and drills are off. `restic backup` stores the same volumes, and deletes nothing.\n" +
		"About two fifths of requeen's time go to the data and their check, a quarter to observations and the plan, and a fifth to the copy of the swarm's state."},
	sectionServerHourly: {"Hourly runs of an ordinary server", "The same runs on the [ordinary server](#recovery-of-an-ordinary-server)."},
	sectionNightMemory: {"Memory of a night", "The schedule that `requeen init` writes backs up a volume of one-line files to an S3 server. Plain `restic backup` stores the same volume\n" +
		"there. Each figure is the peak of the whole host above its idle state: the anonymous memory of all processes, and tmpfs.\n" +
		"One file changes before the later night. At the peaks restic writes or loads its index; requeen and its helper then hold 30 to 55 MB."},
	sectionDrills: {"Drills of applications", "An application of the [ordinary server](#recovery-of-an-ordinary-server) is drilled. Then it is deleted with its data and its image, and restored.\n" +
		"That restore finds the image's base layers on the host, while a drill loads them. The nights are calculated from a scheduled run with two minutes\n" +
		"for drills. An application that it did not reach counts as the slowest drill, and each night loses one such drill at its end."},
	sectionStandstill: {"Standstill of an application that writes", "Every 50 ms the application rewrites one file and appends the time to another. Its standstill is the longest gap between\n" +
		"these times. Its other files have one line each. requeen has the configuration that `requeen init` writes, with a `file://`\n" +
		"repository, and has to report a copy of one moment. By hand, the container is paused for one run of restic that has a parent snapshot."},
	sectionWriting: {"Second night while the application writes", "The same application with a large volume: 86 % of the bytes are in files of 128 MiB that don't compress, the rest in small text files,\n" +
		"277,000 of them at 20 GB. restic runs on the host and writes to the same disk through `sftp:`. Its copy is not of one moment.\n" +
		"The run needs three times the volume's size on the disk. Two thirds of requeen's time are its own run of restic, which has a low\n" +
		"priority and sends its chunks through ssh. The rest is the listings of the files before and after, and the checks."},
	sectionMove: {"Move to another server", "One manager with a volume of files that don't compress, and PostgreSQL. requeen has the configuration that `requeen init`\n" +
		"writes, with a `file://` repository. After the last backup or copy ahead, every hundredth file and a run of 1 % of the rows are rewritten.\n" +
		"A client writes numbered rows and files. The figure is the longest time in which none is acknowledged, and none may be lost.\n" +
		"The cut-over copies ahead once more before it stops the applications.\n" +
		"The other way scales the services to 0, runs `requeen backup run`, recovers on an empty host, and scales them up once their data are back."},
	sectionRollback: {"Rollback of a large application", "The server and the client of [the move](#move-to-another-server), with a database of a hundredth of the files' size. After the backup, every\n" +
		"hundredth file and 1 % of the rows are rewritten. requeen runs `apply -restore=ID -only=application.…`, which first backs up the present.\n" +
		"The other way scales the services to 0, runs `restic restore --overwrite always --delete` for each volume, and scales them up.\n" +
		"That restic reads its repositories straight from the disk, and keeps nothing of the present. The rewritten files and rows must be back afterwards.\n\n" +
		"Fetched is all that the host receives during the run. Room is the peak growth of the disk, sampled every 100 ms, without that of\n" +
		"the repository. The files that differ include the database's, but not its log."},
	sectionRollbackSmall: {"Rollback of a small application", "The same with a tenth of the data. The restart is `docker service update --force` of both services at once.\n\n" +
		"Swarm waits 2 s before it signals a task. A rollback stops the database after its clients, so it spends about 3 s of its downtime on that\n" +
		"second stop. The swap takes 0.7 s here, and 3.4 s with 100,000 files."},
	sectionApplications: {"Three managers from full archives", `The sample application (` + "`" + `requeen lab app` + "`" + `) runs on three managers, which lose every disk and boot with their
old names and addresses. The clock runs from the first command until the page counts all rows and files.
requeen runs ` + "`" + `plan` + "`" + ` and ` + "`" + `apply` + "`" + `, decrypts and checks; the new cluster's first backup is not waited for. The script
runs ` + "`" + `docker load` + "`" + ` and ` + "`" + `tar xz` + "`" + ` on one host after another, unencrypted, then the documented restore of the swarm.
Both sides use full archives. Most of the difference is the swarm: the script waits about 34 s
[for three managers](#from-a-loss-to-three-managers).`},
	sectionDatabase: {"PostgreSQL", `One table with a primary key, in a running server that nothing writes to. ` + "`" + `requeen apply -backup` + "`" + ` also backs up
the swarm and encrypts; the restore checks the archive, and stops and starts the service. By hand it is
` + "`" + `pg_dump -Fc -Z0 | zstd` + "`" + ` and ` + "`" + `zstd -d | pg_restore` + "`" + ` through ssh, unencrypted. A restore ends when the last row can be read.

` + "`make bench`" + ` does not enforce the aim. Most of the time goes into ssh and zstd.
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
	sectionSnapshots: {"Pause on btrfs and XFS", "The application of [Incremental storage](#incremental-storage), with its data in a directory of a file system on a loop device."},
	sectionFinding: {"Time of a plan that finds the applications' data", `` + "`" + `requeen plan` + "`" + ` on one manager and three workers. With ` + "`" + `applications {}` + "`" + ` it asks every node for its volumes,
containers and images, and measures the sources that no backup lists.`},
	sectionSearch: {"Time to find a file", "`requeen backup find` and `restic find` search the same incremental backups for a part of one name, in a `file://` repository\n" +
		"in a warm cache. A directory has 100 files. Each night one file in a thousand changes, and with it every tenth directory.\n" +
		"restic has read the files once; the other nights are composed from that snapshot."},
	sectionPage: {"Time until the page shows", "The ordinary server, with a `file://` repository in a warm cache. The backups are copies of a real one, each a day older.\n" +
		"The clock runs from the start of `requeen ui` until the overview is received; a browser's drawing is not counted.\n" +
		"The verdicts need the hosts, so they may follow the first view; a browser asks for them every 2 s.\n" +
		"The folder is opened in the running program. `backup files` also reads the content of all files."},
	sectionSize: {"Size", `The stripped, static program of ` + "`" + `make build` + "`" + `, and the programs of the lab's engine.`},
	sectionArchive: {"Archive of a directory", `Mixed data without duplicates, from a warm cache into a durable archive on the same disk. Throughput does not count
holes. requeen compresses, encrypts, hashes and reads back what the host's tar writes. The others are
` + "`" + `tar -S -cf - . | zstd` + "`" + `, the same with ` + "`" + `age` + "`" + `, and ` + "`" + `restic backup` + "`" + ` into a new repository. Memory is sampled every 10 ms.
Memory and processor time are the sums of all processes.`},
}

const tableHead = "| what | requeen | compared with | ratio | n | bound |\n|---|---|---|---|---|---|\n"

// text is docs/reference/performance.md: the key figures, all others, then the method of each section.
func (r *Results) text() string {
	var b strings.Builder
	b.WriteString(intro + "## Key figures\n\n" + tableHead)
	key := r.keyRows()
	key.writeRows(&b)
	b.WriteString("\n## All other figures\n\n" + tableHead)
	for _, s := range r.Sections {
		s.Rows = s.otherRows()
		if len(s.Rows) == 0 {
			continue
		}
		title := about[s.Name].title
		fmt.Fprintf(&b, "| **[%s](#%s)** ||||||\n", title, anchor(title))
		s.writeRows(&b)
	}
	for _, name := range r.missing() {
		fmt.Fprintf(&b, "| **%s** | no figure: `-only %s` |||||\n", about[name].title, name)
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
	case s.Unit == "requests" || s.Unit == "nights":
		return fmt.Sprintf("%.0f", m)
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
