package others

import (
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// cutRun is a run that has a journal here and is not at its end.
type cutRun struct {
	apply.Journal
	p      *document.Plan
	digest string
}

func (c cutRun) cut() asked.Cut { return asked.Cut{Journal: c.Journal, Plan: c.p} }

func (w wish) meant() asked.Wish {
	return asked.Wish{Backup: w.backup, Restore: w.restore, Onto: w.onto, Only: w.only, Exclude: w.exclude}
}

func (u *user) cutRuns() (list []cutRun, err error) {
	journals, err := apply.Unfinished(u.journals, applytest.ClusterName)
	for _, j := range journals {
		p, digest, err := planfile.Decode(j.PlanBytes)
		if err != nil {
			return nil, err
		}
		list = append(list, cutRun{j, p, digest})
	}
	return list, err
}

// resume finishes the runs that have a journal here.
func (u *user) resume() error {
	list, err := u.cutRuns()
	if err != nil {
		return err
	}
	for _, c := range list {
		open, err := c.IsOpen()
		if err != nil {
			return err
		}
		if !open {
			continue
		}
		if u.asks.meant().LeavesOut(c.cut()) {
			if err := u.close(c); err != nil {
				return err
			}
			continue
		}
		goes, agreed, err := u.stillGood(c)
		if err == nil && goes {
			err = u.goOn(c, agreed)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stillGood tells whether a run is to be gone on with. One that destroys and has not begun
// to is shown and approved anew, and given up where it is too old or does not fit.
func (u *user) stillGood(c cutRun) (goes, agreed bool, err error) {
	fate, err := u.asks.meant().Fate(c.cut(), func() (bool, error) { return c.p.Stands(u.look()), nil })
	if err != nil {
		return false, false, err
	}
	switch fate {
	case asked.Closed:
		u.s.tell("%s asks for another restore than %s", u.name, c.p.Summary)
		return false, false, u.close(c)
	case asked.GivenUp:
		u.s.tell("%s asks for a restore, and does not finish %s", u.name, c.p.Summary)
		return false, false, u.giveUpOrClose(c)
	}
	if c.p.Replaced(c.Intended) || c.Running {
		return true, false, nil
	}
	if len(document.CodesNeedingApproval(c.p)) == 0 {
		return true, false, nil
	}
	process := u.s.w.Process()
	changes, err := apply.Outdated(ctx, process.Ports(), u.request(c.p, c.digest, c.PlanBytes))
	process.Kill()
	switch {
	case err != nil:
		return false, false, err
	case len(changes) > 0:
		u.s.tell("%s does not go on with %s: %s", u.name, c.p.Summary, changes[0].Text)
		return false, false, u.giveUpOrClose(c)
	}
	agreed = u.agrees(c.p, c.digest)
	return agreed, agreed, nil
}

// goOn finishes a run, or closes one that can't be finished.
func (u *user) goOn(c cutRun, agreed bool) error {
	begun, since := c.p.Replaced(c.Intended), u.s.w.Clock.Now()
	err := u.run(&run{p: c.p, digest: c.digest, begun: begun, approved: agreed || begun && u.s.approved[c.digest]}, c.PlanBytes)
	if err == nil {
		u.done = u.done || u.asks.meant().RestoredBy(c.cut(), since)
		u.made = append(u.made, u.asks.meant().BackedUpBy(c.cut(), u.ran.Backups, since)...)
	}
	var stale *apply.StaleError
	var locked *apply.LockNeededError
	switch {
	case errors.As(err, &locked):
		return u.close(c)
	case !errors.As(err, &stale):
		return err
	case !stale.Closed:
		if err := u.giveUpOrClose(c); err != nil {
			return err
		}
	}
	u.done = u.done || u.asks.meant().FinishedElsewhere(c.cut(), u.look(), since)
	return nil
}

// giveUpOrClose gives a run up. Where it has gone too far for that its journal is closed.
func (u *user) giveUpOrClose(c cutRun) error {
	err := u.giveUp(c)
	var further *apply.NotGivenUpError
	if errors.As(err, &further) {
		return u.close(c)
	}
	return err
}

func (u *user) close(c cutRun) error {
	process := u.s.w.Process()
	defer process.Kill()
	err := apply.Abandon(ctx, process.Ports(), u.request(c.p, c.digest, c.PlanBytes))
	u.s.tell("%s closes %s: %v", u.name, c.p.Summary, err)
	return err
}

func (u *user) giveUp(c cutRun) error {
	if c.p.Recovery != nil {
		for _, l := range cluster.LeftRecoveries(u.s.cfg, u.look()) {
			if l.ID == c.p.Recovery.ID && l.Stuck != "" {
				return &apply.NotGivenUpError{Reason: l.Stuck}
			}
		}
	}
	process := u.s.w.Process()
	defer process.Kill()
	err := apply.GiveUp(ctx, process.Ports(), u.request(c.p, c.digest, c.PlanBytes))
	u.s.tell("%s gives up %s: %v", u.name, c.p.Summary, err)
	return err
}

// abandon is requeen abandon: it gives up the runs that have a journal here, and the
// recoveries that the hosts show, where nothing was replaced.
func (u *user) abandon() error {
	list, err := u.cutRuns()
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, c := range list {
		if c.Running {
			return &journal.BusyError{Journal: c.Dir}
		}
		if c.p.Recovery != nil {
			known[c.p.Recovery.ID] = true
		}
		give := u.giveUp
		if c.p.Replaced(c.Intended) {
			if !c.p.Stands(u.look()) {
				continue
			}
			give = u.giveUpOrClose
		}
		var further *apply.NotGivenUpError
		if err := give(c); err != nil && !errors.As(err, &further) {
			return err
		}
	}
	for _, l := range cluster.LeftRecoveries(u.s.cfg, u.look()) {
		if !known[l.ID] && l.Ends() {
			if err := u.giveUpOnHosts(l); err != nil {
				return err
			}
		}
	}
	return nil
}

// giveUpOnHosts gives up a recovery that was begun on another machine.
func (u *user) giveUpOnHosts(l cluster.LeftRecovery) (err error) {
	process := u.s.w.Process()
	defer process.Kill()
	defer func() { u.s.tell("%s gives up the recovery %s, by its hosts: %v", u.name, l.ID, err) }()
	runPorts, token := process.Ports(), uint64(0)
	for _, h := range u.look().Hosts {
		token = max(token, h.RunToken)
	}
	for _, r := range u.s.cfg.Repositories {
		lock, err := runPorts.Archive.Lock(ctx, r.Name, "abandon", token)
		var held *ports.HeldError
		switch {
		case errors.As(err, &held):
			return err
		case err != nil:
			continue // a repository that is away keeps no engine down
		}
		defer lock.Release(ctx) //nolint:errcheck // it becomes stale by itself
		token = max(token, lock.Number())
	}
	for _, now := range cluster.LeftRecoveries(u.s.cfg, u.look()) {
		if now.ID == l.ID && now.Ends() {
			on := apply.LeftOnHosts{Cluster: applytest.ClusterName, Recovery: l.ID, Hosts: u.look().Hosts, Token: token}
			return on.GiveUp(ctx, runPorts)
		}
	}
	return &apply.NotGivenUpError{Reason: "The recovery has changed since it was looked at"}
}
