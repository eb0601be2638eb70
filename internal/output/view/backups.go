package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Backups writes a line for each backup, newest first, per repository.
func (s Screen) Backups(repositories []state.Repository, now time.Time) {
	for _, r := range repositories {
		s.printf("%s %s\n", s.paint(bold, "Repository "+r.Name), s.paint(dim, r.URL))
		if r.Problem != nil && r.Looked != state.Present {
			s.printf("  can't be read, so its backups are unknown\n")
			continue
		}
		if len(r.Backups) == 0 && r.FirstUse != nil { // of a file:// repository alone
			s.printf("  no backup: nothing was ever stored here.\n")
			s.paragraph("  ", "If you expect backups, check the URL, and check that the disk or share is mounted.")
			continue
		}
		if len(r.Backups) == 0 {
			s.printf("  no backup of this cluster\n")
			continue
		}
		head := []string{"ID", "AGE", "BACKUP", "DATA", "SIZE"}
		if s.Verbose {
			head = append(head, "NODE", "INDEX", "SERVICES", "SECRETS", "CONFIGS")
		}
		rows := [][]string{append(head, "STATE")}
		for _, b := range r.Backups {
			rows = append(rows, append(backupCells(b, now)[:len(head)], plain(pinnedState(b, s.Verbose))))
		}
		s.table("  ", rows[0], rows[1:])
	}
}

// backupCells returns the cells of a backup's row before its state, the verbose ones last.
func backupCells(b state.Backup, now time.Time) []string {
	if b.Problem != nil && len(b.Stored) == 0 { // nothing is known of it but its name
		return []string{b.ID, words.Age(now, b.Taken()), "-", "-", "-", "-", "-", "-", "-", "-"}
	}
	objects := b.Raft.Objects
	return []string{b.ID, words.Age(now, b.TakenAt), plain(b.Backup), dataCell(b), sizeCell(b),
		plain(b.Node), fmt.Sprintf("%d.%d", b.Raft.Term, b.Raft.Index), fmt.Sprint(objects.Services), fmt.Sprint(objects.Secrets), fmt.Sprint(objects.Configs)}
}

// sizeCell is the size of a backup. That of an incremental one is what it has added, and has a plus sign.
func sizeCell(b state.Backup) string {
	if slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) {
		return "+" + words.Size(b.Added())
	}
	return words.Size(b.Added())
}

// BackupState returns the state of a backup in the words of "requeen backup list".
func BackupState(b state.Backup) string { return pinnedState(b, false) }

func backupState(b state.Backup, verbose bool) string {
	switch {
	case b.Problem != nil && b.Problem.Code == diag.BackupNotSigned:
		return "suspect: " + b.Problem.Text
	case b.Problem != nil && b.Problem.Code == diag.BackupUnread:
		return "unknown: " + b.Problem.Text
	case b.Problem != nil:
		return "damaged: " + b.Problem.Text
	case len(b.Suspect) > 0:
		return "suspect: " + strings.Join(b.Suspect, "; ")
	case len(b.DamagedSources()) > 0:
		return "partly damaged: " + abbreviateNamesForCell(b.DamagedSources())
	case b.Verified == "":
		return "not verified"
	}
	words := "verified"
	if verbose {
		words = verifiedLevels(b)
	} else if b.Checked != nil && !b.Checked.Boot.IsZero() {
		words += ", swarm booted in a drill"
	}
	if list := missing(b); len(list) > 0 {
		words += ", without " + abbreviateNamesForCell(list)
	}
	if list := shrunk(b); len(list) > 0 {
		words += ", suspect: " + abbreviateNamesForCell(list)
	}
	if list := disturbed(b); len(list) > 0 {
		words += ", not from a single point in time: " + abbreviateNamesForCell(list)
	}
	if b.IsPartial() {
		words = "only " + abbreviateNamesForCell(b.Only) + ", " + words
	}
	if b.Kind != state.KindRegular {
		return b.Kind + ", " + words
	}
	return words
}

// verifiedLevels returns the level at which a backup was verified, and the highest one at which it was checked since.
func verifiedLevels(b state.Backup) string {
	text := "verified (" + b.Verified + ")"
	switch c := b.Checked; {
	case c == nil:
	case !c.Boot.IsZero():
		text += ", checked (" + state.LevelBoot + ")"
	case !c.Plan.IsZero():
		text += ", checked (" + state.LevelPlan + ")"
	case !c.Raft.IsZero():
		text += ", checked (" + state.LevelRaft + ")"
	}
	return text
}

// originWords tell whose a backup is, and why there is one.
func originWords(b state.Backup) string {
	if b.Kind == state.KindImported {
		return fmt.Sprintf("cluster %q, imported from a file that was not made by requeen", b.Cluster)
	}
	return fmt.Sprintf("cluster %q, backup %q (%s)", b.Cluster, b.Backup, b.Kind)
}

// checkedWords tell when each level of a check was proved last, "" where none was.
func checkedWords(c *state.Checks, now time.Time) string {
	if c == nil {
		return ""
	}
	var parts []string
	for _, l := range []struct {
		level string
		at    time.Time
	}{{state.LevelObjects, c.Objects}, {state.LevelRaft, c.Raft}, {state.LevelPlan, c.Plan}, {state.LevelBoot, c.Boot}} {
		if !l.at.IsZero() {
			parts = append(parts, fmt.Sprintf("%s %s (%s ago)", l.level, stamp(l.at), words.Age(now, l.at)))
		}
	}
	return strings.Join(parts, ", ")
}

// drillWords tell of the newest drill, "" where there was none.
func drillWords(c *state.Checks, now time.Time) string {
	if c == nil || c.Drill == nil {
		return ""
	}
	d := c.Drill
	at := fmt.Sprintf("%s (%s ago) on %s: ", stamp(d.At), words.Age(now, d.At), d.Node)
	switch {
	case d.Untried != "":
		return at + "the test could not run. " + words.Sentence(d.Untried)
	case d.Problem != "":
		return at + "the test failed. " + words.Sentence(d.Problem)
	}
	return at + fmt.Sprintf("Docker %s restored it completely in %s", d.EngineVersion, d.Took.Round(time.Second))
}

// DrilledData says what a drill did with the data of a volume or a directory.
func DrilledData(d state.DrillData) string {
	text := d.Source + " was not checked"
	if d.Files > 0 {
		how := "read completely"
		if d.Unpacked {
			how = "unpacked"
		}
		text = fmt.Sprintf("%s: %s (%s) %s", d.Source, words.Count(int(d.Files), "file", "files"), words.Size(d.Bytes), how)
	}
	switch {
	case d.Judged:
		return text + ", and the drill command succeeded"
	case d.Problem+d.Untried == "":
		return text
	case d.Files > 0 && !d.Unpacked:
		return text + ", but not unpacked: " + words.Clause(d.Problem+d.Untried)
	}
	return text + "; " + words.Clause(d.Problem+d.Untried)
}

// Backup writes what a manifest says: the data first, then what a restore needs. Whoever can write
// to the repository may have written it: each text is kept to its line.
func (s Screen) Backup(b state.Backup, repository string, now time.Time) {
	row := func(label, text string) {
		if text != "" {
			s.printf("  %s %s\n", s.paint(bold, fmt.Sprintf("%-14s", label)), plain(text))
		}
	}
	s.printf("%s\n", s.paint(bold, "Backup "+b.ID))
	row("state", backupState(b, s.Verbose))
	row("pinned", pinWords(b.Pinned, now))
	row("repository", repository)
	row("of", originWords(b))
	row("taken", fmt.Sprintf("%s (%s ago) from %s, engine %s, %s", stamp(b.TakenAt), words.Age(now, b.TakenAt), b.Node, cmp.Or(b.EngineVersion, "unknown"), b.Consistency))
	if took := b.Duration(); took > 0 {
		row("duration", words.Span(took))
	}
	for _, d := range b.Data {
		if !d.Found {
			row("data", dataWords(d))
		}
	}
	s.foundData(b, row)
	s.containers(b, row)
	row("holds", b.Raft.Objects.All()+", "+words.Count(b.Raft.Objects.Tasks, "task", "tasks"))
	for _, text := range notHeld(b) {
		row("does NOT hold", text)
	}
	row("incremental", b.IncrementWords())
	if b.KeyEscrowed() {
		row("unlock key", "stored with the backup, encrypted")
	} else if b.Autolocked {
		row("unlock key", "needed for a restore, not in the backup; fingerprint "+b.KeySHA256)
	} else {
		row("unlock key", "not needed (the swarm was not auto-locked)")
	}
	row("checked", checkedWords(b.Checked, now))
	row("drill", drillWords(b.Checked, now))
	if b.Checked != nil && b.Checked.Drill != nil {
		for _, text := range DrilledSources(b, b.Checked.Drill.Data, s.All) {
			row("drilled", text)
		}
	}
	if !b.PlainStored {
		opened := "never; to test it: requeen backup verify"
		if !b.OpenedAt.IsZero() {
			opened = fmt.Sprintf("%s (%s ago) with an identity", stamp(b.OpenedAt), words.Age(now, b.OpenedAt))
		}
		row("opened", opened)
	}
	row("recipients", strings.Join(b.Recipients, ", "))
	if b.PlainStored {
		row("encryption", "none (not encrypted)")
	}
	if s.Verbose {
		s.backupInternals(b, row)
	}
}

// backupInternals writes the identifiers, raft positions and hashes of a backup.
func (s Screen) backupInternals(b state.Backup, row func(label, text string)) {
	row("uploaded", stamp(b.UploadedAt))
	row("swarm", fmt.Sprintf("%s, created %s", b.SwarmID, stamp(b.Raft.ClusterCreated)))
	row("epoch", b.Epoch)
	row("node", fmt.Sprintf("%s at %s", b.NodeID, b.Address))
	row("raft", fmt.Sprintf("term %d, index %d, commit %d, snapshot %d", b.Raft.Term, b.Raft.Index, b.Raft.Commit, b.Raft.SnapshotIndex))
	for i, m := range b.Raft.Members {
		label := ""
		if i == 0 {
			label = "members"
		}
		s.printf("  %s %s\n", s.paint(bold, fmt.Sprintf("%-14s", label)), plain(m.NodeID+" "+m.Addr))
	}
	row("certificate", "of the node expires "+stamp(b.Raft.CertExpiry))
	if b.Signature != nil {
		row("signature", b.Signature.Key)
	}
	if b.KeyEscrowed() {
		row("fingerprint", b.KeySHA256+" (of the unlock key)")
	}
	ofFound := map[string]bool{}
	for _, d := range b.Data {
		ofFound[d.Object] = d.Found
	}
	for _, o := range b.Stored {
		if o.InRestic() && (s.All || !ofFound[o.Name] || b.FormatVersion > 3) {
			row("snapshot", fmt.Sprintf("%s in %s.restic/%s, added %s", o.Snapshot.ID, b.Cluster, o.Snapshot.Repository, words.Size(o.Snapshot.Added)))
		}
		if s.All || !ofFound[o.Name] && !o.InRestic() {
			row("object", fmt.Sprintf("%s  %s  sha256 %s", o.Name, words.Size(o.Size), o.SHA256))
		}
	}
}
