package copyof

import (
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

const leaveOutApplication = "Leave its application out of the copy, or remove the script if the copy may have the data unmasked."

// addScripts has each step that restores a PostgreSQL database disconnect it, and run its script. It refuses a step
// that might bring the rows of a database without its script.
func (p planner) addScripts() *cluster.Unmet {
	for i := range p.Plan.Steps {
		s := &p.Plan.Steps[i]
		if s.Kind != document.RestoreVolume {
			continue
		}
		held := p.sourceOf(s.DataRestore)
		if u := p.checkMaskable(s.DataRestore.Backup, held); u != nil && len(p.copyOf.SQL) > 0 {
			return u
		}
		for _, db := range held.PostgreSQLServers() {
			s.DataRestore.Disconnects = append(s.DataRestore.Disconnects, db.Name)
			if db.Name != "" {
				s.Reason += " Switches off the WAL archiving, subscriptions and foreign servers of " + db.Words() + "."
			} else {
				const notice = "No server ran on its PostgreSQL files. Unless an earlier backup knows one, their subscriptions stay on."
				s.Reason, s.Notice = s.Reason+" "+notice, strings.TrimSpace(s.Notice+" "+notice)
			}
			if p.hasScript(db.Name) {
				text := "Runs the script of " + db.Name + " without a network, before the data is moved into place."
				s.DataRestore.Scripts = append(s.DataRestore.Scripts, db.Name)
				s.Reason += " " + text + " If it fails, or a value that it has removed is found elsewhere, that data is " +
					"removed, and nothing starts."
			}
		}
	}
	return nil
}

func (p planner) hasScript(server string) bool { return p.copyOf.SQL[server] != "" }

func (p planner) backup(id string) *state.Backup {
	return new(lists.Find(p.Cluster.Observed.Repositories[0].Backups, func(b state.Backup) bool { return b.ID == id }))
}

// sourceOf returns the backup's record of the source that a step restores.
func (p planner) sourceOf(d *document.DataRestore) state.BackupData {
	id := d.Kind + "." + d.Name
	if d.Inside != nil {
		id = d.Inside.OuterID()
	}
	held := lists.Find(p.backup(d.Backup).Data, func(o state.BackupData) bool { return o.ID() == id })
	if d.Inside != nil {
		return held.Narrowed(d.Name, *d.Inside)
	}
	return held
}

// checkMaskable refuses a source whose database has a script that can't run there, or may hold the rows of one that has.
func (p planner) checkMaskable(backup string, held state.BackupData) *cluster.Unmet {
	for _, db := range held.Databases {
		switch {
		case p.hasScript(db.Name) && db.Kind != state.PostgreSQL:
			return p.refuse(leaveOutApplication, "The script can't run in %s, because requeen can start only PostgreSQL "+
				"for a script", db.Words())
		case db.Kind == state.PostgreSQL && db.Role == database.Secondary:
			return p.refuse("Leave it out: "+cmdline.Exclude("service."+db.Name, held.ID()),
				"%s is a standby, in which no script can run, so it would keep the unmasked rows", db.Name)
		}
	}
	isUnnamed := func(db state.Database) bool { return db.Name == "" }
	if slices.ContainsFunc(held.PostgreSQLPrimaries(), isUnnamed) {
		return p.refuse("Name another backup with -restore, or leave the files out: "+cmdline.Exclude(held.ID()),
			"No server ran on the PostgreSQL files in %s when backup %s was made, so it is not known which script they need",
			held.ID(), backup)
	}
	return nil
}

// checkScriptNames refuses a script whose database the backup does not have. Its rows may be there under another name.
func (p planner) checkScriptNames(parts state.Parts) *cluster.Unmet {
	var known []string
	for _, held := range append(p.restoredSources(), p.backup(parts.Backup).Data...) {
		for _, db := range held.Databases {
			if db.Kind != state.PostgreSQL || db.Directory != "" {
				known = lists.AppendIfAbsent(known, db.Name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.copyOf.SQL)) {
		service := selection.FindObjectByPartName(parts.Held, "service."+name)
		if isLeftOut := service != nil && !p.restores(*service); !isLeftOut && !slices.Contains(known, name) {
			return p.refuse(words.DidYouMean(name, known, "Correct the name in sql, or name another backup with -restore."),
				"Backup %s does not hold the files of a running database %s, so its script can't run", parts.Backup, name)
		}
	}
	return nil
}

// checkNoScriptIsSkipped refuses to exclude the files of a database that has a script. Its application would count as
// masked afterwards, although the files that are on the host may not be.
func (p planner) checkNoScriptIsSkipped(parts state.Parts) *cluster.Unmet {
	for _, held := range p.backup(parts.Backup).Data {
		for _, db := range held.PostgreSQLPrimaries() {
			runsScript := func(s document.Step) bool {
				return s.DataRestore != nil && slices.Contains(s.DataRestore.Scripts, db.Name)
			}
			isSkipped := state.AnyPatternMatchesID(p.In.Exclude, held.ID()) ||
				len(p.In.Exclude) > 0 && !slices.ContainsFunc(p.Plan.Steps, runsScript)
			if p.hasScript(db.Name) && isSkipped && p.mayStayUnmasked(parts, db.Name) {
				return p.refuse("Repeat the command without the -exclude for those files.",
					"The script of %s would not run, because its files in %s are excluded", db.Name, held.ID())
			}
		}
	}
	return nil
}

// mayStayUnmasked reports whether a database server belongs to a restored application, exists after the plan, and is
// not known to be masked with the current script.
func (p planner) mayStayUnmasked(parts state.Parts, server string) bool {
	observed := p.Cluster.Observed
	isServer := func(c state.BackupContainer) bool { return c.Name == server }
	container := lists.Find(p.backup(parts.Backup).Containers, isServer)
	application, isRestored := container.Application, p.restoresContainer(container)
	if service := selection.FindObjectByPartName(parts.Held, "service."+server); service != nil {
		application, isRestored = selection.ApplicationNameOf(*service), p.restores(*service)
	}
	if observed.Swarm.Application(server) == nil && !slices.ContainsFunc(copiedContainers(observed), isServer) {
		return isRestored
	}
	return slices.Contains(p.Plan.Rollback.Applications, application) &&
		slices.Contains(outdatedApplications(p.copyOf, observed), application)
}

func (p planner) restoredSources() (list []state.BackupData) {
	for _, s := range p.Plan.Steps {
		if s.Kind == document.RestoreVolume {
			list = append(list, p.sourceOf(s.DataRestore))
		}
	}
	return list
}

// databasesWithoutScript returns the databases that the plan restores as they are.
func (p planner) databasesWithoutScript() (names []string) {
	for _, held := range p.restoredSources() {
		for _, db := range held.Databases {
			if !p.hasScript(db.Name) {
				names = lists.AppendIfAbsent(names, db.Words())
			}
		}
	}
	return names
}
