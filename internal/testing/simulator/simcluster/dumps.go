package simcluster

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

const (
	dumpHeader  = "-- PostgreSQL database cluster dump\n"
	dumpTrailer = "-- PostgreSQL database cluster dump complete\n"
	rowPrefix   = "INSERT "
	dumpsPath   = "/var/lib/requeen/dumps"
)

func dumpOf(dir *inode) string {
	text := dumpHeader
	for _, name := range contentsOf(dir) {
		text += rowPrefix + name + "\n"
	}
	return text + dumpTrailer
}

// rowsInDump returns the rows on the complete lines of a dump.
func rowsInDump(dump string) (names []string) {
	for line := range strings.Lines(dump) {
		if name, isRow := strings.CutPrefix(line, rowPrefix); isRow && strings.HasSuffix(name, "\n") {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}

// loadDump replaces the rows of a running server. Like psql, it does not notice that a dump is truncated.
func (c *Cluster) loadDump(o *container, dump string) {
	if !strings.HasPrefix(dump, dumpHeader) {
		return
	}
	for _, name := range contentsOf(o.data()) {
		c.remove(o, name)
	}
	for _, name := range rowsInDump(dump) {
		c.write(o, name)
	}
}

// DumpRestoreRecord keeps a dump that is set aside as a directory with its rows, so that these count as stored.
func (l *login) DumpRestoreRecord(g host.Guard, id, name string) host.DumpRestoreRecord {
	run := func(ctx context.Context, stdin io.Reader, act ...string) (progress host.DumpRestoreProgress, err error) {
		var dump []byte
		if stdin != nil {
			if dump, err = io.ReadAll(stdin); err != nil {
				return progress, err
			}
		}
		record := state.HostRestore{ID: id, Cluster: g.Cluster, Place: path.Join(dumpsPath, name), Phase: state.RestoreBegun}
		report := func(m *machine) error {
			if r := m.restoreRecord(id); r != nil && r.Phase != state.RestoreBegun {
				progress = host.DumpRestoreProgress{Phase: r.Phase, FormerDataDumpPaths: m.asidesOf(id)}
			}
			return nil
		}
		if act[0] == "phase" {
			return progress, l.do(ctx, "DumpRecord phase", report)
		}
		err = l.change(ctx, "DumpRecord "+act[0], g.MachineID, g.Token, func(m *machine) {
			m.recordDumpRestore(record, act, string(dump))
			must(report(m))
		})
		return progress, err
	}
	return host.DumpRestoreRecord{Guard: g, RestoreID: id, DatabaseLabel: name, RunScript: run}
}

// recordDumpRestore is dump_aside.sh.
func (m *machine) recordDumpRestore(record state.HostRestore, act []string, dump string) {
	m.beginRestore(record)
	switch own := m.restoreRecord(record.ID); act[0] {
	case "save":
		m.staged[record.ID] = newDirectory()
		for _, name := range rowsInDump(dump) {
			m.staged[record.ID].write(name, name)
		}
	case "replace":
		if aside := record.Place + asidePrefix + record.ID; act[1] == "1" && m.find(aside) == nil {
			m.makeDirectory(dumpsPath).entries[path.Base(aside)] = m.staged[record.ID]
			m.records.SetAsides = append(m.records.SetAsides,
				state.SetAside{Path: aside, DataOf: record.Place, Restore: record.ID, Cluster: record.Cluster, ChangedAt: time.Now()})
		}
		own.Phase = state.RestoreSwapping
	case "finish":
		for i, r := range m.records.DataRestores {
			if r.ID == record.ID || r.Place == record.Place && r.Phase == state.RestoreSwapping {
				m.records.DataRestores[i].Phase, m.records.DataRestores[i].DoneAt = state.RestoreDone, time.Now().UTC()
			}
		}
	case "forget":
		m.records.DataRestores = slices.DeleteFunc(m.records.DataRestores, func(r state.HostRestore) bool {
			return r.ID == record.ID && r.Phase == state.RestoreBegun
		})
	}
}
