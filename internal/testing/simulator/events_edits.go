package simulator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// editEvents change the configuration, so that it no longer describes the earlier backups.
var editEvents = []event{
	{usage: "rename backup|repository", weight: 1, isHarmful: true, isInstant: true, run: (*Run).renameBlock,
		requires: func(r *Run, _ arguments) bool { return !strings.Contains(r.configuration(), "\n  schedule {") }},
	{usage: "declare-volume SERVICE", weight: 1, isHarmful: true, isInstant: true, requires: canDeclareVolume, run: (*Run).declareVolume},
	{usage: "undeclare-volume SERVICE", weight: 2, isHarmful: true, isInstant: true,
		requires: func(r *Run, a arguments) bool { return volumeBlock(a.service).MatchString(r.configuration()) },
		run: func(r *Run, a arguments) {
			r.writeConfiguration(volumeBlock(a.service).ReplaceAllString(r.configuration(), ""))
		}},
	{usage: "relabel-volume SERVICE NAME", isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		header := fmt.Sprintf("  volume %q {", a.words[len(a.words)-1])
		r.writeConfiguration(volumeBlock(a.service).ReplaceAllString(r.configuration(), header+"$1"))
	}},
	{usage: "exclude SERVICE", weight: 1, isHarmful: true, isInstant: true, requires: canExclude, run: func(r *Run, a arguments) {
		a.service.isExcluded, a.service.backedUp = true, nil
		r.setApplications(fmt.Sprintf("{\n    exclude = [%q]\n  }", a.service.source()))
	}},
	{usage: "include SERVICE", weight: 1, isHarmful: true, isInstant: true,
		requires: func(r *Run, a arguments) bool {
			return a.service.isExcluded && !a.service.hasOnlyDump && hasOwnData(r, a)
		},
		run: func(r *Run, a arguments) {
			a.service.isExcluded, a.service.isKnown = false, false
			r.setApplications("{}")
		}},
	{usage: "change-max-age 30h|72h", weight: 1, run: func(r *Run, a arguments) {
		r.setAttribute(fmt.Sprintf("backup %q", r.backupBlock()), "max_age", fmt.Sprintf("%q", a.words[0]))
		r.apply()
	}},
	{usage: "remove-advised-backup", isHarmful: true, isInstant: true, run: (*Run).removeAdvisedBackup},
}

var (
	applicationsBlock = regexp.MustCompile(`(?ms)^  applications \{(\}|.*?^  \})`)
	backupHeader      = regexp.MustCompile(`(?m)^backup "(\w+)" .*\n`)
	repositoryHeader  = regexp.MustCompile(`(?m)^repository "(\w+)"`)
)

// canExclude allows one exclusion at a time, of data that have no block of their own.
func canExclude(r *Run, a arguments) bool {
	hasExclusion := slices.ContainsFunc(r.services, func(s *service) bool { return s.isExcluded || s.hasOnlyDump })
	hasBlock := a.service.storesWAL || a.service.hasDump || volumeBlock(a.service).MatchString(r.configuration())
	return r.backsUpData && a.service.isDurable() && !hasExclusion && !hasBlock
}

func (r *Run) setApplications(body string) {
	r.writeConfiguration(applicationsBlock.ReplaceAllString(r.configuration(), "  applications "+body))
}

// backupBlock returns the label that the backup block has now.
func (r *Run) backupBlock() string { return backupHeader.FindStringSubmatch(r.configuration())[1] }

// renameBlock gives a block another label, also where other blocks refer to it.
func (r *Run) renameBlock(a arguments) {
	label := r.backupBlock()
	if a.words[0] == "repository" {
		label = repositoryHeader.FindStringSubmatch(r.configuration())[1]
	}
	r.writeConfiguration(strings.ReplaceAll(r.configuration(), `"`+label+`"`, `"`+label+`2"`))
}

func volumeBlock(s *service) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^  volume "\w+" \{(\n.*\n    volume = "` + s.volume() + `"\n  \}\n)`)
}

// canDeclareVolume requires a service that is tied to its host, since the block names that host.
func canDeclareVolume(r *Run, a arguments) bool {
	isDeclared := volumeBlock(a.service).MatchString(r.configuration())
	return hasVolume(r, a) && hasOwnData(r, a) && a.service.constraint != "" && r.isCovered(a.service) && !isDeclared &&
		!a.service.hasOnlyDump
}

func (r *Run) declareVolume(a arguments) {
	block := fmt.Sprintf("  volume %[1]q {\n    node   = %[2]q\n    volume = %[1]q\n  }\n", a.service.volume(), r.tasksOf(a.service)[0].Host)
	r.writeConfiguration(backupHeader.ReplaceAllString(r.configuration(), "$0"+block))
}

// removeAdvisedBackup deletes the backups that status recommends restoring.
func (r *Run) removeAdvisedBackup(arguments) {
	r.status()
	for _, f := range slices.Clone(r.notes) {
		for _, id := range lists.SortedUnique(backupID.FindAllString(f.Remedy, -1)) {
			r.requeen(Fault{}, "backup", "remove", "-auto-approve", "-force", id)
		}
	}
}

// declareSources gives the volume or the directory of each service a block.
func (r *Run) declareSources() {
	for _, s := range r.services {
		if s.kind == kindBind {
			s.directoryBlock = s.name
			block := fmt.Sprintf("  directory %q {\n    node = %q\n    path = %q\n  }\n",
				s.directoryBlock, r.tasksOf(s)[0].Host, s.directory())
			r.writeConfiguration(backupHeader.ReplaceAllString(r.configuration(), "$0"+block))
		} else if s.volume() != "" {
			r.declareVolume(arguments{service: s})
		}
	}
}
