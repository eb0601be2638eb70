package plan

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// A dump is fed to a server that runs. So it is restored after the volumes of that server, and while its clients still wait.

func dumpOf(d *schema.Dump) *state.Dump {
	return &state.Dump{Service: d.Service, Kind: d.Kind, Command: slices.Clone(d.Command), Restore: slices.Clone(d.Restore), SkipsAside: !d.SetAside}
}

// DeclaresDump reports whether a configuration has a database block from which a step's dump is made.
func DeclaresDump(cfg *schema.Config, name string, dump *state.Dump) bool {
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d schema.Data) bool {
			return d.Dump != nil && d.Name == name && reflect.DeepEqual(dumpOf(d.Dump), dump)
		})
	})
}

// dumpWords returns a sentence for each dump among sources.
func dumpWords(sources []DataSource) (text string) {
	for _, s := range sources {
		switch {
		case s.Dump == nil || s.LeftOut != "":
		case s.Dump.Kind != "":
			text += ". " + s.ID() + " is " + s.Dump.Words()
		default:
			text += fmt.Sprintf(". %s is the output of %q in the container of %s", s.ID(), strings.Join(s.Dump.Command, " "), s.Dump.Service)
		}
	}
	return text
}

func (d restoredData) isDump() bool { return d.cfg.Dump != nil }

// dumpNode returns the node that keeps the record of a dump's restore, and what that sets aside: the one that
// has begun with it, else that of its service, else any that can be reached.
func (p *planner) dumpNode(held state.BackupData, cfg schema.Data) string {
	candidates := slices.Concat([]*cluster.Node{p.cluster.Node(cfg.Node), p.cluster.Successor(held.Node, held.NodeID)}, p.cluster.Managers())
	for _, r := range p.cluster.PendingRestores() {
		if at := slices.IndexFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.Restore(r.ID, held.ID()) != nil }); at >= 0 {
			return p.cluster.Nodes[at].Declared.Name
		}
	}
	for _, n := range candidates {
		if n != nil && n.Doubt == nil && n.Host.Looked == state.Present {
			return n.Declared.Name
		}
	}
	return held.Node
}

// isRedundant reports whether a source is the dump of a server whose own files come back too, and is not named.
func (p *planner) isRedundant(b *state.Backup, held state.BackupData, wanted func(id string) bool) bool {
	if held.Dump == nil || slices.Contains(p.in.Only, held.ID()) || p.isPending(held) {
		return false
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return !d.Missing && wanted(d.ID()) && isCopied(held.Dump, d.Databases) })
}

// isCopied reports whether one of the consistent copies holds all that a dump does.
func isCopied(dump *state.Dump, copies []state.Database) bool {
	return slices.ContainsFunc(copies, func(db state.Database) bool {
		return database.Named(db.Kind).IsDumpedAs(dump.Kind) && db.Name == dump.Service && !db.IsFlawed()
	})
}

// isPending reports whether an interrupted restore was to bring a source back.
func (p *planner) isPending(held state.BackupData) bool {
	return slices.ContainsFunc(p.cluster.PendingRestores(), func(r *cluster.PendingRestore) bool { return slices.Contains(r.Sources, held.ID()) && !r.Ending })
}

// clientsOf returns the services that wait for a dump.
func clientsOf(d *schema.Dump, services []state.Application) (names []string) {
	at := slices.IndexFunc(services, func(a state.Application) bool { return a.Name == d.Service })
	for _, a := range services {
		isOfStack := at >= 0 && a.Stack != "" && a.Stack == services[at].Stack
		isClient := d.StackClients && isOfStack || slices.Contains(d.Clients, a.Name)
		if isClient && a.Name != d.Service && !a.IsJob() {
			names = append(names, a.Name)
		}
	}
	return names
}

// dumpRefusal says why the service of a dump can't be fed, "" where it can.
func (p *planner) dumpRefusal(b *state.Backup, d *schema.Dump) (reason, remedy string) {
	a := p.cluster.Application(d.Service)
	comesBack := p.in.Restore != "" && p.wantsPart(PartSwarm) || slices.ContainsFunc(p.in.Only, IsObject)
	unknown := slices.DeleteFunc(slices.Clone(d.Clients), func(name string) bool { return p.cluster.Application(name) != nil })
	switch {
	case comesBack || !p.cluster.Usable():
	case a == nil:
		return "The swarm has no service " + d.Service + " to feed the dump to", fmt.Sprintf("Deploy it, or restore it too: requeen plan -restore=%s -only=service.%s.", b.ID, d.Service)
	case len(unknown) > 0:
		return "The swarm has no service " + words.List(unknown) + ", which clients names", "Correct clients in the database block. To list the names: docker service ls."
	case len(a.Tasks) > 1 || len(a.Tasks) == 0 && len(p.cluster.PendingRestores()) == 0:
		return fmt.Sprintf("%s has %d tasks, and a dump is fed to one", d.Service, len(a.Tasks)), "Scale it to 1 first: docker service scale " + d.Service + "=1."
	}
	return "", ""
}

func (p *planner) restoreDumpStep(r dataRestore, d restoredData) {
	b, dump := r.from.Backup, dumpOf(d.cfg.Dump)
	isLost := r.recovers && p.cluster.DumpedFiles(d.held) == state.Absent
	isNew := !r.replace || d.fills || isLost
	risk, current := Destructive, "The current data are dumped to a file on "+d.cfg.Node+" first"
	remedy := "To keep them, plan with -exclude=" + d.held.ID() + "."
	switch was := p.cluster.Remembered(r.id, d.held.ID()); {
	case was != nil && was.Phase == state.RestoreDone:
		isNew, risk, current = true, Safe, "This was done before the interruption, and is not done again"
	case isNew:
		risk, current = Safe, "No host had data of that service before this restore"
	case was != nil && was.Phase == state.RestoreSwapping:
		current, remedy = "The server may hold a part of it since the interruption", "Approve this. requeen status names the dump of the former data, if they were set aside."
	case dump.SkipsAside:
		current = "The current data are not kept (set_aside = false)"
	}
	how := state.Database{Kind: dump.Kind, Name: dump.Service}.Words()
	if dump.Kind == "" {
		how = fmt.Sprintf("%q in the container of %s", strings.Join(dump.Restore, " "), dump.Service)
	}
	age := words.Span(p.in.Now.Sub(b.TakenAt))
	id := p.dataStep(d.node, RestoreVolume, risk, restoreDataTimeout, DataRestore{ID: r.id, Backup: b.ID, Services: d.cfg.Quiesce, Kind: d.cfg.Kind, Name: d.cfg.Name,
		Dump: dump, ObjectSHA256: d.object.SHA256, Bytes: d.held.Bytes, Files: d.held.Files, Replace: r.replace && !d.fills, Gone: isNew},
		"Feeds %s from backup %s (%s old, %s) to %s. %s", d.held.ID(), b.ID, age, words.DecimalSize(d.held.Bytes), how, current)
	p.plan.Steps[id-1].Repository = r.from.Repository
	p.disturbed(id, r.from, d.held)
	if !isNew {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.DataReplaced, Step: id, Node: d.cfg.Node, Remedy: remedy,
			Text: fmt.Sprintf("The current data of %s are replaced by the dump of %s ago (%s). %s.", dump.Service, age, words.Time(b.TakenAt), current)})
	}
}

// keptDumpHazard names a dump that stays in the backup while its service comes back.
func (p *planner) keptDumpHazard(b *state.Backup, held state.BackupData) {
	p.hazard(diag.DataKept, 0, "", "%s is not restored, since %s still has the files of %s. To restore it afterwards: requeen plan -restore=%s -only=%[1]s",
		held.ID(), held.Node, held.Dump.Service, b.ID)
}

// lackingDumps says which dumps a recovery does not feed although their servers may start without data.
func (p *planner) lackingDumps(r dataRestore) (texts []string) {
	b, isBrought := r.from.Backup, func(id string) bool { return brings(r.list, id) }
	for _, held := range b.Data {
		switch isUnfed := held.Dump != nil && !isBrought(held.ID()); {
		case !isUnfed || !p.wantsPart(held.ID()) || p.isRedundant(b, held, isBrought):
		case p.cluster.DumpedFiles(held) == state.Present:
			p.keptDumpHazard(b, held)
		default:
			texts = append(texts, fmt.Sprintf("%s is not restored, and %s may start without its data. If it does: requeen plan -restore=latest -only=%[1]s", held.ID(), held.Dump.Service))
		}
	}
	return texts
}

// dumpedVolumes returns the volumes on which the service of a dump that is not fed has to run again.
func (p *planner) dumpedVolumes(r dataRestore) (list []VolumeAt) {
	for _, held := range r.from.Backup.Data {
		if held.Dump == nil || brings(r.list, held.ID()) || p.cluster.DumpedFiles(held) != state.Present {
			continue
		}
		for _, m := range held.Dump.Mounts {
			if m.Type == state.MountVolume && !m.Shared && !state.IsTemplate(m.Source) {
				list = append(list, VolumeAt{Volume: m.Source, Node: p.cluster.Successor(held.Node, held.NodeID).Declared.Name})
			}
		}
	}
	return list
}

// lacksDump reports whether a dump's service is made by the plan, and would start without its data. It refuses
// the service where that is not known.
func (b *objectsBack) lacksDump(held state.BackupData, isBrought func(id string) bool) bool {
	isService := func(s state.Spec) bool { return s.Kind == "service" && s.Name == held.Dump.Service }
	at := slices.IndexFunc(b.made, func(o objectMade) bool { return isService(o.Spec) })
	switch files := b.cluster.DumpedFiles(held); {
	case b.isPending(held):
		return slices.ContainsFunc(b.asked, isService) || slices.Contains(b.in.Only, PartMissing)
	case at < 0 || b.isRedundant(b.from.Backup, held, isBrought):
	case files == state.Present && b.mayStartOn(applicationOf(b.made[at].Spec), b.cluster.Successor(held.Node, held.NodeID)):
		b.keptDumpHazard(b.from.Backup, held)
	case files != state.Absent:
		b.refuse(b.made[at].Spec, fmt.Sprintf("To feed it with the dump, add %s to -only. To start it on what is there: -exclude=%[1]s", held.ID()),
			"It is not known whether %s finds its data where it starts", held.Dump.Service)
	default:
		return true
	}
	return false
}

// lostDump notes a dump of which a replaced host had the only files. It can't be fed before that host has joined.
func (p *planner) lostDump(hosts []*cluster.Node, b *state.Backup, held state.BackupData) {
	if !slices.Contains(hosts, p.cluster.Successor(held.Node, held.NodeID)) || p.isRedundant(b, held, p.wantsPart) {
		return
	}
	h := Hazard{Code: diag.DataLeftBehind, Text: fmt.Sprintf("%s ran on %s, whose host is lost. Its dump is not restored by this plan.", held.Dump.Service, held.Node),
		Remedy: fmt.Sprintf("Once the service runs: requeen plan -restore=%s -only=%s", b.ID, held.ID())}
	p.plan.Hazards, p.refill.lacks = append(p.plan.Hazards, h), append(p.refill.lacks, h.Text+" "+h.Remedy)
}
