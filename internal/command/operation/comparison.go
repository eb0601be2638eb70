package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// comparison finds the parts that are not as in their backup after a run.
type comparison struct {
	document.Comparison
	session  *Session
	world    *effects.World
	excluded []string // by the plan, or by the command that continues it
	tasks    []plan.Hazard
	faults   []state.Debt // the tasks that are about a service or a container
}

// compare returns a task for each difference. A comparison that fails counts as one.
func (s *Session) compare(ctx context.Context, world *effects.World, list []document.Comparison, excluded []string) (tasks []plan.Hazard, faults []state.Debt) {
	for _, one := range list {
		c := comparison{Comparison: one, session: s, world: world, excluded: slices.Concat(excluded, one.Excluded)}
		if err := errors.Join(c.mounts(ctx), c.services(ctx), c.containers(ctx)); err != nil {
			c.report("The result could not be compared with the backup: "+diag.Hide(err.Error()), "Compare it yourself", "requeen backup diff "+c.Backup+" live")
		}
		tasks, faults = append(tasks, c.tasks...), append(faults, c.faults...)
	}
	return s.checkedTasks(tasks), faults
}

func (c *comparison) report(cause, instruction string, commands ...string) {
	c.tasks = append(c.tasks, plan.Hazard{Code: diag.NotAsItWas, Text: words.Sentence(cause), Remedy: instruction}.AsTask(document.TaskMissing, commands...))
}

// about calls compare, and notes the tasks that it adds as the fault of a service, or of a node's container.
func (c *comparison) about(name, node string, compare func()) {
	before := len(c.tasks)
	compare()
	if texts := lists.Map(c.tasks[before:], func(h plan.Hazard) string { return h.Text + " " + h.Remedy }); len(texts) > 0 {
		debt := state.Debt{Name: name, Node: node, Action: state.DebtRestored, MayBeUnhealthy: true}
		fault := state.Fault{Kind: state.FaultDefinition, Sources: []string{debt.ID()}, Node: node, Text: strings.Join(texts, "\n")}
		c.faults = append(c.faults, debt.WithFaults(fault))
	}
}

func (c *comparison) restoreCommand(part string) string {
	return "requeen apply -restore=" + c.Backup + " -only=" + words.Argument(part)
}

func (c *comparison) services(ctx context.Context) error {
	if len(c.Services) == 0 {
		return nil
	}
	noSecrets := func(_, _ []state.Spec) map[string]string { return nil } // the plan has compared their values
	held, live, err := c.world.Contents.Compared(ctx, c.Repository, c.Backup, "", noSecrets)
	for _, was := range held {
		if was.Kind == "service" && slices.Contains(c.Services, was.Name) && !state.NamedBy(c.excluded, was.Part()) && !panels.IsSelfManaged(was.Name) {
			now := lists.Find(live, func(s state.Spec) bool { return s.Kind == was.Kind && s.Name == was.Name })
			c.about(was.Name, "", func() { c.service(was, now) })
		}
	}
	return err
}

func (c *comparison) service(held, live state.Spec) {
	if live.Name == "" {
		c.report("Service "+held.Name+" is gone", "Restore it", c.restoreCommand(held.Part()))
	} else if paths := specdiff.Unrestored(held, live); len(paths) > 0 {
		c.report("Service "+held.Name+" differs from the backup in "+words.Few(paths, 8), "Restore it", c.restoreCommand(held.Part()))
	}
}

func (c *comparison) containers(ctx context.Context) error {
	wanted := lists.Filter(c.Containers, func(o document.ComparedContainer) bool { return !state.NamedBy(c.excluded, o.Source) })
	for _, list := range words.Alike(wanted, func(o document.ComparedContainer) string { return o.Node }) {
		ids := lists.Map(list, func(o document.ComparedContainer) string { return o.Source })
		held, live, err := c.world.Contents.ComparedContainers(ctx, c.Repository, c.Backup, list[0].Node, ids)
		if err != nil {
			return err
		}
		for i, at := range list {
			c.about(held[i].Name, at.Node, func() { c.container(at, held[i], live[i]) })
		}
		away, err := c.world.Contents.DetachedNeighbours(ctx, c.Repository, c.Backup, list[0].Node, ids)
		if err != nil {
			return err
		}
		for _, a := range away {
			c.detached(a)
		}
	}
	return nil
}

func (c *comparison) container(at document.ComparedContainer, held, live state.Spec) {
	if live.Name == "" {
		c.report("Container "+held.Name+" is gone", "Restore it", c.restoreCommand(at.Source))
		return
	}
	var settings, flags []string
	for _, path := range specdiff.Unrestored(held, live) {
		network, isNetwork := strings.CutPrefix(path, engine.NetworkField)
		if strings.HasPrefix(path, engine.UpdateField) { // a restore keeps a container that was changed in place
			flags = append(flags, held.Fields[path].Value)
		} else if !isNetwork {
			settings = append(settings, path)
		} else if _, isConnected := live.Fields[path]; !isConnected {
			c.detached(state.Attachment{Name: held.Name, Node: at.Node, Network: network, Aliases: strings.Fields(held.Fields[path].Value)[1:]})
		}
	}
	if len(settings) > 0 {
		c.report("Container "+held.Name+" differs from the backup in "+words.Few(settings, 8), "Restore it", c.restoreCommand(at.Source))
	}
	if len(flags) > 0 {
		c.report("Container "+held.Name+" has another restart policy or other limits than in the backup", "Unless you want those, on "+at.Node,
			"docker update "+strings.Join(flags, " ")+" "+held.Name)
	}
}

func (c *comparison) detached(a state.Attachment) {
	isExcluded := func(part string) bool { return state.NamedBy(c.excluded, part) }
	if !slices.ContainsFunc([]string{a.Part(), "application." + a.Application, "network." + a.Network}, isExcluded) {
		c.report("Container "+a.Name+" is not on the network "+a.Network, "Connect it on "+a.Node, document.Connection{Attachment: a}.Command())
	}
}

func (c *comparison) mounts(ctx context.Context) (err error) {
	wanted := lists.Filter(c.Mounts, func(m document.KeptMount) bool { return !state.NamedBy(c.excluded, m.Source) })
	for _, list := range words.Alike(wanted, func(m document.KeptMount) string { return m.Node }) {
		h, hasConnection := c.session.pool.Machine(list[0].Node)
		if !hasConnection {
			continue
		}
		paths := h.Paths(ctx, lists.Set(lists.Map(list, func(m document.KeptMount) string { return m.Path }))).Paths
		for _, m := range list {
			err = errors.Join(err, c.mount(ctx, m, lists.Find(paths, func(p state.LocalPath) bool { return p.Path == m.Path }).Kind))
		}
	}
	return err
}

// mount reports a kept mount that does not continue the backup's data. kind is that of its path on the host.
func (c *comparison) mount(ctx context.Context, m document.KeptMount, kind string) error {
	report := func(cause, part string) {
		if c.report(cause, "Unless you want the current state, restore it", c.restoreCommand(part)); m.Optional {
			c.tasks[len(c.tasks)-1].Task.Kind = document.TaskOptional
		}
	}
	switch isVacant := kind == state.PathMissing || kind == state.PathEmpty; {
	case kind == "":
		return fmt.Errorf("%s did not answer for %s", m.Node, m.Path)
	case isVacant && m.Inner != "":
		choice := archive.NewChoice([]string{m.Inner})
		sourceKind, name, _ := strings.Cut(m.Source, ".")
		err := c.session.countChosen(ctx, plan.Step{Repository: c.Repository, DataRestore: &plan.DataRestore{Backup: c.Backup, Kind: sourceKind, Name: name}}, choice)
		if choice.Files > 0 {
			report(m.Path+" on "+m.Node+" is missing or an empty directory, unlike in the backup", state.DataDirectory+"."+m.Path)
		} else if lacking := (*archive.MissingError)(nil); !errors.As(err, &lacking) {
			return err
		}
	case isVacant:
		report(m.Source+" is empty, unlike in the backup", m.Source)
	case m.Volume != "":
		created, err := c.world.Contents.VolumeCreated(ctx, m.Node, m.Volume)
		if created.After(m.ReadAt) {
			report(m.Source+" was created again after the backup, so it has other data", m.Source)
		}
		return err
	}
	return nil
}

// findContainerChanges adds to parts how the containers of the applications in only, and those of database servers,
// differ from a backup. Without an answer the advice on panels and passwords is less exact, so a failure is ignored.
func (s *Session) findContainerChanges(ctx context.Context, b *state.Backup, only []string, parts *state.Parts) {
	parts.ContainerChanges = map[string][]string{}
	asked := lists.Filter(b.Containers, func(c state.BackupContainer) bool {
		return state.NamedBy(only, "application."+c.Application) || slices.Contains(b.ServerNames(), c.Name)
	})
	for _, list := range words.Alike(asked, func(c state.BackupContainer) string { return c.Node }) {
		held, live, _ := s.world.Contents.ComparedContainers(ctx, parts.Repository, b.ID, list[0].Node, lists.Map(list, state.BackupContainer.ID))
		for i := range live {
			if live[i].Name != "" {
				parts.ContainerChanges[list[i].ID()] = specdiff.Paths(held[i], live[i])
			}
		}
	}
}

// Differences returns a task for each part that is not as in its backup.
func (s *Session) Differences(ctx context.Context, list []document.Comparison) []plan.Hazard {
	tasks, _ := s.compare(ctx, s.runWorld(), list, nil)
	return tasks
}
