package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// placed sees to it that the facts are of the data root which the engine uses once it
// is started. Where that can't be known, whether there is a swarm directory can't
// either. incomplete is what the first look said of missing tools.
func (h *Host) placed(ctx context.Context, o ProbeOptions, f Facts, read readConfig, incomplete error) (Facts, error) {
	s, asked := f.started, o.DataRoot != ""
	root, why := s.dataRoot(read)
	if why != "" {
		if !asked && (s.unit != "" || f.Host.SwarmDir.Presence == state.Absent && (s.masked || s.installed || s.rootless != "")) { // else there is no engine to have data
			return f.unplaced("the data root of its engine is not known: "+why, unplacedRemedy(s, why)), incomplete
		}
		return f, incomplete
	}
	if root != path.Clean(f.DataRoot) {
		there, err := h.look(ctx, o, root)
		switch {
		case err != nil && !errors.Is(err, ErrIncomplete):
			return there, err
		case !asked:
			f = there
		case there.realRoot == f.realRoot:
		case s.remapsUsers(read) && ofRemappedUsers(f.realRoot, there.realRoot): // as the engine itself tells it while it runs
		default:
			remedy := fmt.Sprintf("Write engine { data_root = %q } in this node's block, or leave data_root out.", root)
			if f.holdsState() && !there.holdsState() && (there.Host.SwarmDir.Presence != state.Unknown || there.RootGone) {
				remedy = OtherRoot(f.DataRoot, root, true)
			}
			return f.unplaced(fmt.Sprintf("engine { data_root } says %s, but %s keeps its engine's data in %s", f.DataRoot, s.unit, root), remedy), incomplete
		}
	}
	if below := f.remapped(); len(below) == 1 && s.remapsUsers(read) {
		there, err := h.look(ctx, o, below[0])
		if err != nil && !errors.Is(err, ErrIncomplete) {
			return there, err
		}
		f = there
	}
	f.RootTold = true
	return f, incomplete
}

func (f Facts) holdsState() bool {
	d := f.Host.SwarmDir
	return d.Presence == state.Present && !d.Bare()
}

// remapped are the directories below the data root in which an engine with userns-remap has kept a swarm's state.
func (f Facts) remapped() (list []string) {
	return lists.Filter(f.OtherRoots, func(at string) bool { return ofRemappedUsers(at, path.Clean(f.DataRoot)) })
}

// ofRemappedUsers tells whether a directory is the one that an engine with userns-remap makes in its
// data root: it is called by the first user and group, as in 165536.165536.
func ofRemappedUsers(dir, root string) bool {
	named, _ := path.Match("[0-9]*.[0-9]*", path.Base(dir))
	return named && path.Dir(dir) == root
}

// OtherRoot is the remedy where a swarm's state is in another data root than the one that was
// looked at. told: the engine or its configuration names that one.
func OtherRoot(other, looked string, told bool) string {
	var use string
	switch {
	case !told:
		use = fmt.Sprintf("Write engine { data_root = %q } in this node's block if its engine keeps its data there.", other)
	case ofRemappedUsers(other, looked):
		use = "Set userns-remap again in that engine's configuration, and restart it."
	case ofRemappedUsers(looked, other):
		use = "Remove userns-remap from that engine's configuration, and restart it."
	default:
		use = fmt.Sprintf("Set data-root back to %s in that engine's configuration, and restart it.", other)
	}
	return use + fmt.Sprintf(" If the old swarm state is no longer needed, run on that host, as root: mv %s %s",
		words.Argument(other+"/swarm"), words.Argument(other+"/swarm.old"))
}

// AnyRoot stands in a remedy for the data root that the host could not tell.
const AnyRoot = `"/…"`

func unplacedRemedy(s startedBy, why string) string {
	switch {
	case strings.HasSuffix(why, notJSON):
		return "Repair that file, and start the engine. The engine can't start while the file is invalid."
	case s.ofAUser():
		return ofAUserRemedy
	case s.rival != "":
		return fmt.Sprintf("Write engine { service = %q } in this node's block, or name the other unit there.", s.unit)
	case s.masked:
		return "Write engine { data_root = " + AnyRoot + " } in this node's block. If the unit is not masked on purpose, run systemctl unmask on that host instead."
	case s.unit == "":
		return `Write engine { service = "…" } in this node's block: the name of the unit that starts its engine.`
	}
	return "Write engine { data_root = " + AnyRoot + " } in this node's block. If nothing was lost on that host, " +
		"start its engine instead: a running engine reports its data root."
}

// unplaced takes out all that was read in a place that may be the wrong one.
func (f Facts) unplaced(why, remedy string) Facts {
	d := f.Host.SwarmDir
	f.Host.SwarmDir = state.SwarmDir{TotalBytes: d.TotalBytes, FreeBytes: d.FreeBytes, FreeInode: d.FreeInode,
		Problem: &state.Problem{Code: diag.DiskUnread, Text: why, Remedy: remedy}}
	f.DataRoot, f.CertificatePEM, f.KEKVersion, f.StateFile = "", nil, "", nil
	return f
}
