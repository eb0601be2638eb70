package view

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// missing are the sources of data that a backup was made without.
func missing(b state.Backup) []string {
	var list []string
	for _, d := range b.Data {
		if d.Missing {
			list = append(list, d.ID())
		}
	}
	return list
}

// dataWords are what a manifest says of an application's data.
func dataWords(d state.BackupData) string {
	if d.Skipped {
		return fmt.Sprintf("%s on %s is NOT in this backup: its host could not be reached (on_error = \"continue\")", d.ID(), d.Node)
	}
	if d.Missing {
		return fmt.Sprintf("%s on %s is NOT in this backup: it could not be read (on_error = \"continue\")", d.ID(), d.Node)
	}
	how := map[string]string{state.DataQuiesced: "while its services were stopped", state.DataCommands: "after a command",
		state.DataPaused: "at a single point in time, with a pause if it was changing",
		state.DataLive:   "while applications may have changed it"}[d.Consistency]
	words := fmt.Sprintf("%s on %s, %d files, %s, read %s %s", d.ID(), d.Node, d.Files, words.Size(d.Bytes), stamp(d.TakenAt), how)
	if d.Dump != nil {
		words = dumpWords(d)
	}
	if d.Changed {
		words += "; files changed or disappeared in that time"
	}
	if d.IsSuspect() {
		words += "; " + shrunkWords(d)
	}
	return words
}

func dumpWords(d state.BackupData) string {
	return fmt.Sprintf("%s, %s, %s, made %s on %s", d.ID(), d.Dump.Words(), words.Size(d.Bytes), stamp(d.TakenAt), d.Node)
}

// disturbed returns the sources that were to be of one moment, and are not.
func disturbed(b state.Backup) []string {
	return lists.Map(lists.Filter(b.Data, func(d state.BackupData) bool { return d.Disturbed }), state.BackupData.ID)
}

// shrunk returns the sources whose copies are suspect.
func shrunk(b state.Backup) (list []string) {
	for _, d := range b.Data {
		if d.IsSuspect() {
			list = append(list, d.ID())
		}
	}
	return list
}

func shrunkWords(d state.BackupData) string {
	return fmt.Sprintf("SUSPECT: %s [%s]", d.Doubt(), d.SuspicionCode())
}

// dataCell counts the volumes and directories that a backup holds, and its images.
func dataCell(b state.Backup) string {
	data, images := 0, 0
	for _, d := range b.Data {
		switch {
		case d.Missing:
		case d.Kind == state.DataImage:
			images++
		default:
			data++
		}
	}
	switch {
	case data+images == 0:
		return "none"
	case images == 0:
		return fmt.Sprint(data)
	}
	return fmt.Sprintf("%d + %s", data, words.Count(images, "image", "images"))
}

// foundData writes the found sources that a backup holds: the suspect ones, and the largest.
func (s Screen) foundData(b state.Backup, row func(label, text string)) {
	list := slices.DeleteFunc(slices.Clone(b.Data), func(d state.BackupData) bool { return !d.Found || d.Missing })
	if len(list) == 0 {
		return
	}
	var bytes int64
	for _, d := range list {
		bytes += d.Bytes
	}
	row("applications", fmt.Sprintf("%s, %s, read while the applications ran", words.Count(len(list), "source", "sources"), words.Size(bytes)))
	most := max(defaultMaxTableRows, len(shrunk(b)))
	if s.All {
		most = len(list)
	}
	shown, rest := largestBy(list, most, func(d state.BackupData) int64 {
		if d.IsSuspect() {
			return math.MaxInt64
		}
		return d.Bytes
	})
	rows := [][]string{{"APPLICATION", "SOURCE", "NODE", "SIZE", "FILES", "NOTE"}}
	showsSnapshots := s.Verbose && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic)
	if showsSnapshots {
		rows[0] = slices.Insert(rows[0], 5, "ADDED", "SNAPSHOT")
	}
	slices.SortStableFunc(shown, func(a, b state.BackupData) int { return strings.Compare(a.Application, b.Application) })
	for _, d := range shown {
		files := fmt.Sprint(d.Files)
		if d.Kind == state.DataImage {
			files = "-"
		}
		cells := []string{plain(dash(d.Application)), plain(d.ID()), plain(d.Node), words.Size(d.Bytes), files}
		if showsSnapshots {
			cells = append(cells, snapshotCells(b, d)...)
		}
		rows = append(rows, append(cells, plain(foundNote(d))))
	}
	s.table("    ", rows[0], rows[1:])
	s.writeOmittedRowsHint("    ", rest, "-all")
}

// snapshotCells returns what a source has added, and its snapshot.
func snapshotCells(b state.Backup, d state.BackupData) []string {
	snapshot := b.SnapshotOf(d)
	id := plain(dash(fmt.Sprintf("%.8s", snapshot.ID)))
	if snapshot.ID == "" || snapshot.Folder != "" { // restic counts what all sources of the snapshot have added
		return []string{"-", id}
	}
	return []string{words.Size(snapshot.Added), id}
}

// foundNote says what else there is to know of a found source, "" for nothing.
func foundNote(d state.BackupData) string {
	var notes []string
	if d.IsSuspect() {
		notes = append(notes, shrunkWords(d))
	}
	for _, db := range d.Databases {
		notes = append(notes, db.Words()+", copied "+db.MethodWords())
	}
	if d.HasCorruptPages() {
		notes = append(notes, "has corrupt pages")
	}
	if d.Disturbed {
		notes = append(notes, "not from a single point in time")
	}
	if d.Changed {
		notes = append(notes, "files changed while it was read")
	}
	if d.Shared {
		notes = append(notes, "shared by all nodes")
	}
	if l := d.Layout; l != nil && l.Server != "" {
		notes = append(notes, "on the share at "+l.Mount)
	}
	if len(d.Links()) > 0 {
		notes = append(notes, "through a link to "+d.RealPath())
	}
	if len(d.Containers) > 0 {
		notes = append(notes, "outside the swarm: "+abbreviateNamesForCell(d.Containers))
	}
	return strings.Join(notes, "; ")
}

// notHeld says what a backup lacks of the applications, beside the declared data that are missing.
func notHeld(b state.Backup) (list []string) {
	if len(b.Data) == 0 && len(b.Stored) > 0 {
		list = append(list, "any volume, file or image: this backup has only the swarm state")
	}
	for _, db := range b.Homeless {
		list = append(list, db.Words()+", whose files were not in a volume")
	}
	lacking := slices.DeleteFunc(slices.Clone(b.Data), func(d state.BackupData) bool { return !d.Found || !d.Missing })
	for _, group := range words.GroupBy(lacking, func(d state.BackupData) string { return d.Node }) {
		list = append(list, fmt.Sprintf("%s on %s, which could not be read", words.Few(missing(state.Backup{Data: group}), defaultMaxTableRows), group[0].Node))
	}
	if len(b.Excluded) > 0 {
		list = append(list, words.Few(lists.Map(b.Excluded, func(e state.ExcludedPath) string { return e.Path + " on " + e.Node }), defaultMaxTableRows)+": excluded")
	}
	o := b.Omitted
	if o == nil {
		return list
	}
	kinds := slices.Concat(countIfAny(o.Volumes, "volume", "volumes"), countIfAny(o.Directories, "bind mount", "bind mounts"),
		countIfAny(o.Images, "image", "images"))
	if len(kinds) > 0 {
		size := ""
		if o.Bytes > 0 {
			size = " (at least " + words.Size(o.Bytes) + ")"
		}
		list = append(list, words.List(kinds)+size+" that applications used. To see what no backup holds now: requeen status")
	}
	if len(o.NotChecked) > 0 {
		list = append(list, fmt.Sprintf("any other application data on %s, which was not checked",
			words.Few(o.NotChecked, defaultMaxTableRows)))
	}
	return list
}

// DrilledSources says what a drill did with a backup's data, a line each. Unless all are asked for, found
// sources that passed are counted.
func DrilledSources(b state.Backup, data []state.DrillData, all bool) (lines []string) {
	if len(b.Data) == 0 {
		return []string{"only the swarm state was tested: this backup holds no volume, file or image"}
	}
	var passed []state.DrillData
	for _, d := range data {
		source := b.Source(d.Source)
		hasPassed := d.Problem+d.Untried == "" && d.Files > 0
		if isFound := source != nil && source.Found; isFound && hasPassed && !all {
			passed = append(passed, d)
		} else {
			lines = append(lines, DrilledData(d))
		}
	}
	for _, group := range words.GroupBy(passed, func(d state.DrillData) string { return fmt.Sprint(d.Unpacked) }) {
		sum := state.DrillData{Source: words.Count(len(group), "discovered source", "discovered sources"),
			Unpacked: group[0].Unpacked}
		for _, d := range group {
			sum.Files, sum.Bytes = sum.Files+d.Files, sum.Bytes+d.Bytes
		}
		lines = append(lines, DrilledData(sum))
	}
	for _, db := range (&state.Drill{Data: data}).Databases() {
		lines = append(lines, DescribeDrilledDatabase(db))
	}
	return lines
}

// containers writes the containers outside the swarm that a backup lists.
func (s Screen) containers(b state.Backup, row func(label, text string)) {
	if len(b.Containers) == 0 {
		return
	}
	row("containers", fmt.Sprintf("%d outside the swarm", len(b.Containers)))
	shown, rest := b.Containers, ""
	if !s.All && len(shown) > defaultMaxTableRows {
		shown, rest = shown[:defaultMaxTableRows], fmt.Sprintf("and %d more", len(shown)-defaultMaxTableRows)
	}
	rows := [][]string{{"CONTAINER", "NODE", "IMAGE", "NOTE"}}
	for _, c := range shown {
		note := ""
		if c.Missing {
			note = "MISSING: it could not be read"
		} else if !c.Running {
			note = "stopped"
		}
		rows = append(rows, []string{plain(state.ContainerIDPrefix + "." + c.Name), plain(c.Node), plain(c.Image), note})
	}
	s.table("    ", rows[0], rows[1:])
	s.writeOmittedRowsHint("    ", rest, "-all")
}
