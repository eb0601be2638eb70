package restore

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// A database keeps its accounts in its own files, so a restore undoes any rotation of its passwords. To detect that,
// this file compares the definitions in the backup with the live ones in memory. Only the names of secrets and
// variables appear in the plan.

var (
	passwordVariablePattern = regexp.MustCompile(
		`(?i)^env\.(.*PASS(?:WORD|WD).*|(?:.*_)?(?:PASS|PW)(?:_.*)?|.*_(?:PWD|AUTH)(?:_FILE)?)$`)
	certificateSecretPattern = regexp.MustCompile(`(?i)[._-](tls|ssl|cert|crt|pem)($|[^a-z])`)
)

// warnOfChangedPasswords adds a follow-up task for each database that the steps restore and whose passwords may have
// changed since the backup.
func (p *Planner) warnOfChangedPasswords(steps []document.Step) {
	var seen []string
	for _, s := range lists.Filter(steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume }) {
		r := s.DataRestore
		repository := p.Cluster.Observed.Repository(s.Repository)
		if repository == nil {
			continue
		}
		b := lists.Find(repository.Backups, func(b state.Backup) bool { return b.ID == r.Backup })
		held := b.Source(r.Kind + "." + r.Name)
		for _, name := range databaseServersWithAccountsIn(held) {
			container := state.ContainerID(name, held.Node)
			if !slices.Contains(seen, name) && !p.restoresWorkloadDefinition(name, container) {
				seen = append(seen, name)
				p.addTaskIfCredentialsDiffer(document.BackupAt{Repository: s.Repository, ID: r.Backup}, name, container)
			}
		}
	}
}

// databaseServersWithAccountsIn returns the names of the database services and containers whose user accounts may be stored in a
// source. held may be nil.
func databaseServersWithAccountsIn(held *state.BackupData) (names []string) {
	if held == nil {
		return nil
	}
	if held.Dump != nil {
		return []string{held.Dump.Service}
	}
	for _, db := range held.Servers() {
		if !database.KindByName(db.Kind).IsInMemory() { // An in-memory server reads its password at each start.
			names = append(names, db.Name)
		}
	}
	return names
}

// restoresWorkloadDefinition reports whether the plan also restores the definition of a service or a container from the backup.
func (p *Planner) restoresWorkloadDefinition(service, container string) bool {
	isContainer := func(c document.ComparedContainer) bool { return c.Source == container }
	return slices.ContainsFunc(p.Plan.Comparisons, func(c document.Comparison) bool {
		return slices.Contains(c.Services, service) || slices.ContainsFunc(c.Containers, isContainer)
	})
}

// addTaskIfCredentialsDiffer adds a follow-up task if the credentials of a database server differ from those in a backup, or if
// the comparison failed. If the backup has not been decrypted yet, it requests that instead. The restore does not
// depend on the result.
func (p *Planner) addTaskIfCredentialsDiffer(from document.BackupAt, name, container string) {
	parts := p.Cluster.Observed.PartsOf(from.Repository, from.ID)
	if parts == nil {
		p.Plan.Opens = cmp.Or(p.Plan.Opens, &from)
		return
	}
	h := document.Hazard{Code: diag.DatabaseLacks,
		Text: fmt.Sprintf("The restored database accounts of %s have the passwords that they had in backup %s. ",
			name, from.ID),
		Remedy: "If a password has changed, log in to the database with the old one, and set the current one again."}
	if parts.Problem != nil {
		h.Text += "It is not known whether its secrets or password variables have changed since: " +
			words.Sentence(parts.Problem.Text)
		p.Plan.Hazards = append(p.Plan.Hazards, h.AsTask(document.TaskOptional))
	} else if changed := describeChangedCredentials(parts, name, container); len(changed) > 0 {
		h.Text += "Changed since then: " + words.List(changed) + ". Clients with a newer password may fail to log in."
		p.Plan.Hazards = append(p.Plan.Hazards, h.AsTask(document.TaskRequired))
	}
}

// describeChangedCredentials returns descriptions of the secrets and password variables in which a service or container differs
// from the backup.
func describeChangedCredentials(parts *state.Parts, service, container string) (names []string) {
	paths := parts.ContainerChanges[container]
	was, is := selection.FindObjectByPartName(parts.Held, "service."+service),
		selection.FindObjectByPartName(parts.Live, "service."+service)
	if was != nil && is != nil {
		paths = specdiff.DifferingFieldPaths(*was, *is)
		for _, part := range lists.SortedUnique(slices.Concat(was.Needs, is.Needs)) {
			name, isSecret := strings.CutPrefix(part, "secret.")
			isKept := slices.Contains(was.Needs, part) && slices.Contains(is.Needs, part)
			if !isSecret || certificateSecretPattern.MatchString(part) {
				continue
			}
			if !isKept || hasSecretValueChanged(parts, part) {
				names = append(names, "secret "+name)
			}
		}
	}
	for _, path := range paths {
		if match := passwordVariablePattern.FindStringSubmatch(path); match != nil {
			names = append(names, "variable "+match[1])
		}
	}
	return names
}

// hasSecretValueChanged reports whether a secret has been recreated since the backup, with the same name and another
// value.
func hasSecretValueChanged(parts *state.Parts, secret string) bool {
	was, is := selection.FindObjectByPartName(parts.Held, secret), selection.FindObjectByPartName(parts.Live, secret)
	return was != nil && is != nil && was.Fields["data"] != is.Fields["data"]
}
