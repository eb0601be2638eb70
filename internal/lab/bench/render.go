package main

import (
	"fmt"
	"io"
	"strings"
)

const intro = `# The benchmark's report

<!-- Rendered from internal/lab/bench/results.json; don't edit. -->

Each row compares requeen with the way without it. Values are medians of n rounds. The ratio is requeen's
value divided by the other's in the same round: its median, then its range.

`

const method = "\n## Method\n\n" +
	"Both sides are measured in one run, and all hosts share one virtual machine. Its times vary, and each section names its machine, so go by the ratios.\n" +
	"`make bench` measures all but `growth`, as root on an idle Debian 12 machine. It fails if a median ratio breaks its bound; an aim is not enforced.\n" +
	"`go run ./internal/lab/bench -only hourly` measures one section; commas separate several. `-help` lists the sizes that can be changed.\n" +
	"The steps leave their output and their `RQ_LOG` in `bin/bench-logs`. [results.json](results.json) has every value.\n"

// about has the heading of each section, and says how it is measured.
var about = map[string]struct{ title, method string }{
	sectionServerBackups: {"Backups of an ordinary server", "The server of `requeen lab server` is one manager with 20 stacks and 20 images on two bases. Five stacks have a database:\n" +
		"three PostgreSQL, a MariaDB and a Redis. `requeen apply -backup` runs with the configuration of `requeen init`, on the host or through ssh.\n" +
		"[The script](server.sh) runs on the host: the databases' own tools, one `docker save`, and one run of restic.\n" +
		"Each of the three has its own repository in one S3 server on the same machine.\n\n" +
		"A first backup finds an empty repository, and no cache of requeen or restic. The kernel's page cache is left alone. Processor time is that of\n" +
		"the whole machine, with Docker and the S3 server. Before a next backup every hundredth file and row is rewritten.\n" +
		"Each of requeen's backups has to list a good copy of every source."},
	sectionServerRecovery: {"Recovery of an ordinary server", "The host loses every disk, and boots with its old name at a new address. The clock runs from the first command until each\n" +
		"application has counted all of its files and rows. Their checksums must then be those of before.\n" +
		"[On the host](../../../docs/how-to/new-hosts.md#run-it-on-the-new-host) requeen runs `backup get -config` and `apply`; through ssh, `plan` and `apply`.\n" +
		"Installing the programs and the new cluster's first backup are not counted. The script restores the data and images, and then the swarm as\n" +
		"Docker's guide says, but without `docker-state.json` and `state.json`, which have the old address."},
	sectionLargeData: {"Large data", "One manager has a volume with 4,000 files that don't compress. A host outside the swarm has the repositories, behind sshd or an S3 server.\n" +
		"requeen has the configuration of `requeen init`. \"restic\" is [the script](server.sh) on the manager. Each round begins with empty repositories.\n" +
		"A recovery goes to an empty host at a new address, and ends when the service runs. Processor time is that of requeen with its ssh and restic.\n" +
		"That of a recovery includes the new cluster's first backup. A next backup includes the day's read-back of a share of the repository."},
	sectionGrowth: {"Growth", "The server and the bucket of [the large data](#large-data), recovered once with each size. It needs 42 GB of disk."},
	sectionIncremental: {"One large volume", "One volume of mixed data, with `incremental = true` and a `file://` repository. Before each backup 1 % of the\n" +
		"bytes are overwritten: every hundredth small file, and a part of one large file of each kind. requeen's figures are those of\n" +
		"a whole `apply` through ssh, which also plans and backs up the swarm. By hand, restic runs on the host and writes to the same\n" +
		"disk through `sftp:`. A restore goes into the emptied volume. Both sides run the same restic for it; only requeen also stops the service,\n" +
		"starts it again, and watches that it stays up.\n\n" +
		"The pause is the longest gap in a file to which the application writes every 50 ms. The full archive is made once. Memory is the peak of requeen\n" +
		"and the restic that it starts on its own machine, sampled every 20 ms."},
	sectionFixedCost: {"Fixed cost of a run", "One service has a volume of 100 one-line files. `requeen apply -backup` runs through ssh, with the\n" +
		"configuration of `requeen init` and a `file://` repository. restic runs as for [one large volume](#one-large-volume).\n" +
		"With `-baseline FILE` a second build takes turns with the first. That comparison is printed, and not stored."},
	sectionPostgreSQL: {"PostgreSQL", "Debian's PostgreSQL 15 has one table with a primary key. requeen and restic run as for\n" +
		"[one large volume](#one-large-volume), without images. Each manifest has to name `pg_backup_start`. restic reads the\n" +
		"stopped server's files, without the WAL. pgBackRest backs up a copy of the server to the host's disk, with zstd,\n" +
		"encryption, two processes and `start-fast`. Its archiving of WAL between backups is not counted.\n\n" +
		"Appended rows change the table's last file, of up to 1 GiB, and its index. Random updates change every file.\n" +
		"Their WAL is stored by one run of backup wal, and compared with what the same updates add to pgBackRest's archive.\n" +
		"A restore goes into an empty directory, and ends when the server accepts writes. The rows' count and checksum must\n" +
		"then be those of before. The ordinary volume is that of the smaller database while its server is stopped.\n" +
		"The host's memory is measured as for [many files](#many-files)."},
	sectionApplications: {"Three managers from full archives", "The sample application (`requeen lab app`) runs on three managers, which lose every disk and boot with their\n" +
		"old names and addresses. The clock runs from the first command until the page counts all rows and files.\n" +
		"requeen runs `plan` and `apply`, decrypts and checks; the new cluster's first backup is not counted. The script\n" +
		"runs `docker load` and `tar xz` on one host after another, unencrypted, then the documented restore of the swarm,\n" +
		"but without `docker-state.json`: with that file Docker often rejects the tasks.\n" +
		"That restore mostly waits, so a slower machine raises the ratio. The aim needs a processor with instructions for SHA-256."},
	sectionDownloads: {"Downloads", downloadsMethod},
	sectionDistance:  {"Distance", distanceMethod},
	sectionHourly: {"Hourly runs", "Twelve services have 36 volumes of 6 MB. Twelve files change before each run of `init -schedule hourly`, which backs up from the host\n" +
		"to an S3 server and deletes the oldest of 40 backups. The day's check and pruning are done, and drills are off.\n" +
		"`restic backup` stores the same volumes, and deletes nothing."},
	sectionSize: {"Size", "The stripped, static program of `make build`, and the client of the lab's engine."},
	sectionManyFiles: {"Many files", "The schedule that `requeen init` writes backs up a volume of one-line files to an S3 server, and has to report a copy of one moment.\n" +
		"Every 50 ms the application rewrites one file and appends the time to another. Its pause is the longest gap between these times.\n" +
		"The first round is the first backup. Memory is the peak of the whole host above its idle state: the anonymous memory of all processes, and tmpfs."},
	sectionRollback: {"Rollback", "One manager has a volume of files that don't compress, and PostgreSQL. requeen has the configuration of `requeen init`, with a `file://`\n" +
		"repository. A client writes numbered rows and files; downtime is the longest time in which none is acknowledged.\n\n" +
		"After the backup, every hundredth file and 1 % of the rows are rewritten, and they must be back afterwards.\n" +
		"requeen runs `apply -restore=ID -only=application.…`, which first backs up the present.\n" +
		"The other way scales the services to 0, runs `restic restore --overwrite always --delete` for each volume, and scales them up.\n" +
		"For the distant rollback each round trip through ssh takes 100 ms; the repository stays near.\n" +
		"That restic reads straight from the disk, and keeps nothing of the present. The restart is `docker service update --force` of both services.\n\n" +
		"Fetched is all that the host receives during the run. Room is the peak growth of the disk, without that of\n" +
		"the repository. The files that differ include the database's, but not its log."},
	sectionMove: {"Move to another server", "The server and the client of [the rollback](#rollback), with a larger database. After the last backup or copy ahead, every hundredth file\n" +
		"and 1 % of the rows are rewritten. No acknowledged write may be lost. Each cut-over goes to a host that was empty before the copy ahead.\n" +
		"The other way scales the services to 0, runs `requeen backup run`, recovers on an empty host, and scales them up once their data are back."},
	sectionQuorum: {"Lost quorum", "The leader and another manager return with new disks. The clock runs from the moment at which the loss shows until three managers\n" +
		"are reachable. requeen runs `plan` and `apply`. The documented procedure is a script: `docker swarm init --force-new-cluster`,\n" +
		"then one join after another. It mostly waits for an election, so a slower machine raises the ratio."},
	sectionReboot: {"Reboot", "PostgreSQL runs on the worker of a swarm of two nodes. A client inserts a row every 100 ms; downtime is the longest time in which\n" +
		"none is acknowledged, and no acknowledged row may be lost. requeen runs `apply -reboot -target` for that worker, and the service has no constraint.\n" +
		"For the plain `systemctl reboot` a constraint keeps the service on its node. A lab's host boots in seconds, so a real server has a lower ratio."},
	sectionSlowLinks: {"Nodes with slow links", fmt.Sprintf("Three managers and seven workers run a global service, with a volume on each. Each link carries %d Mbit/s each way, and each\n"+
		"node has %d MB of new data. requeen has the configuration of `requeen init`, an S3 server, and a link without a limit. To compare, ssh reads the\n"+
		"new files from all nodes at once. For the recovery all hosts lose their disks, and boot at new addresses. The clock runs from `plan` until the\n"+
		"service runs on each, so it includes sending requeen's program and the image. Memory is measured as for [one large volume](#one-large-volume).", linkBits/1_000_000, bytesPerNode/1_000_000)},
	sectionManyNodes: {"Many nodes", "The service and the configuration of [the slow links](#nodes-with-slow-links), on three managers and 21 workers whose links have no limit.\n" +
		"By hand, ssh starts restic on all nodes at once, and each writes to a repository of its own in the same S3 server. All hosts share the\n" +
		"machine's processors, so both sides mostly measure their processor time."},
}

const tableHead = "| what | requeen | compared with | ratio | n | bound |\n|---|---|---|---|---|---|\n"

// text is results.md: the figures, then the method of each section.
func (r *Results) text() string {
	var b strings.Builder
	b.WriteString(intro + tableHead)
	for _, s := range r.Sections {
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
	var parts []string
	judge := func(b *Bound, name, met, missed string) {
		if b == nil {
			return
		}
		if !b.holds(r.spread().Median) {
			met = "**" + missed + "**"
		}
		parts = append(parts, name+b.String()+", "+met)
	}
	judge(r.Bound, "", "kept", "broken")
	judge(r.Aim, "aim: ", "reached", "not reached")
	if len(parts) == 0 {
		return ""
	}
	return " " + strings.Join(parts, "; ") + " "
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
	case s.Unit == "requests":
		return fmt.Sprintf("%.0f", m)
	case m >= 10e6:
		return fmt.Sprintf("%.0f MB", m/1e6)
	case m >= 1e6:
		return fmt.Sprintf("%.1f MB", m/1e6)
	default:
		return fmt.Sprintf("%.0f KB", m/1e3)
	}
}
