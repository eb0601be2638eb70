package simulator

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// printedRestore is a command with -restore in requeen's output.
type printedRestore struct {
	flags  []string
	backup string
	// sentence is the text that leads to the command.
	sentence string
	// isConditional is set if that text asks for something else first.
	isConditional bool
}

var (
	restorePattern   = regexp.MustCompile(`requeen (?:plan|apply)((?: '?-\S*[^\s.,;:)])+)`)
	conditionPattern = regexp.MustCompile(`(?i)\b(then|once|afterwards)\b`)
	// returnPattern matches the offer to return to a state that the command itself has saved.
	returnPattern = regexp.MustCompile(`To undo the (rollback|restore)|To go back to this state`)
)

func printedRestores(text string) (list []printedRestore) {
	for _, at := range restorePattern.FindAllStringSubmatchIndex(text, -1) {
		flags := lists.Filter(strings.Fields(strings.ReplaceAll(text[at[2]:at[3]], "'", "")), func(flag string) bool {
			return !strings.HasPrefix(flag, "-approve=") && flag != "-auto-approve" && flag != "-out"
		})
		backup, _ := cmdline.CutWAL(flagValue(flags, "-restore="))
		hasPlaceholder := backup == "ID" || backup == "TIME" ||
			slices.Contains(flags, "-onto=NODE") || slices.Contains(flags, "-only=volume.NAME")
		if backup == "" || hasPlaceholder {
			continue
		}
		before := strings.TrimSpace(text[:at[0]])
		sentence := before[max(strings.LastIndex(before, ". "), strings.LastIndex(before, "\n"))+1:]
		list = append(list, printedRestore{flags, backup, sentence, conditionPattern.MatchString(sentence)})
	}
	return list
}

func flagValue(flags []string, prefix string) string {
	return strings.TrimPrefix(lists.Find(flags, func(flag string) bool { return strings.HasPrefix(flag, prefix) }), prefix)
}

// lastMessages returns what the last command has printed, with each paragraph on one line.
func (r *Run) lastMessages(args []string) string {
	if args[0] != "status" || !slices.Contains(args, "-json") {
		return unwrap(r.last.output())
	}
	var report struct{ Findings, Troubles, Protection []finding }
	_ = json.Unmarshal([]byte(r.last.Stdout), &report) // a status that fails prints no report
	all := slices.Concat(report.Findings, report.Troubles, report.Protection)
	return strings.Join(lists.Map(all, func(f finding) string { return f.Text + "\n" + f.Remedy }), "\n")
}

// checkPrintedRestores checks every restore that the last command has printed, in a problem, a warning or a note.
func (r *Run) checkPrintedRestores(args []string, began time.Time) {
	r.noteNewBackup(args, began)
	if !strings.Contains(r.last.output(), "-restore=") {
		return
	}
	// What a plan recommends is for after its steps. Its apply prints that again.
	isForLater := args[0] == "plan" && r.last.Status == 0 || r.last.Hit != ""
	for _, printed := range printedRestores(r.lastMessages(args)) {
		restoresIt := func(p *document.Plan) bool { return restoresFrom(p, printed.backup) }
		requested, _ := cmdline.CutWAL(flagValue(args, "-restore="))
		isRequested := requested == printed.backup || slices.ContainsFunc(r.unfinished, restoresIt)
		if !isRequested && !returnPattern.MatchString(printed.sentence) {
			r.checkLossIsOpen(printed)
		}
		if !printed.isConditional && !isForLater {
			r.checkIsAccepted(printed)
		}
	}
}

func restoresFrom(p *document.Plan, backup string) bool {
	return slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.DataRestore != nil && s.DataRestore.Backup == backup })
}

// checkIsAccepted plans a printed restore, once for each event and configuration.
func (r *Run) checkIsAccepted(printed printedRestore) {
	key := fmt.Sprint(len(r.Script), printed.flags, r.configuration())
	if r.violation != nil || slices.Contains(r.plannedRestores, key) {
		return
	}
	if _, err := os.Stat(filepath.Join(r.dir, "identity.txt")); err != nil { // the advice is for a machine that has the key
		return
	}
	r.plannedRestores = append(r.plannedRestores, key)
	result := r.query(append([]string{"plan"}, printed.flags...)...)
	if isRefused := result.Status != 0 && refusalPattern.MatchString(result.output()); isRefused {
		r.log(result.output())
		r.report(StaleAdvice, nil, "refused", fmt.Sprintf("the planner refuses %s %v", printed.sentence, printed.flags))
	}
}

// refusalPattern matches the output of a plan that can't restore what was asked for. A line may end at any space.
var refusalPattern = regexp.MustCompile(`(?m)^Error: |Not\s+planned:\s+(restore|bring\s+back|put\s+files\s+back)`)

// checkLossIsOpen reports the advice to restore a backup if the services have all that it holds, and so has a newer one.
func (r *Run) checkLossIsOpen(printed printedRestore) {
	services := r.restoredBy(printed)
	isClosed := func(s *service) bool {
		wanted := r.backupContents[printed.backup][s]
		isLacking := func(t Task) bool { return len(without(wanted, t.Files)) > 0 }
		mayLackData := s.isRemoved || r.dataProblem(s) != ""
		if len(wanted) == 0 || mayLackData || slices.ContainsFunc(r.tasksOf(s), isLacking) {
			return false
		}
		holders := lists.Filter(slices.Sorted(maps.Keys(r.backupContents)), func(id string) bool {
			_, holds := r.backupContents[id][s]
			return holds
		})
		newest := holders[len(holders)-1]
		isSuperseded := newest > printed.backup && len(without(wanted, r.backupContents[newest][s])) == 0
		return isSuperseded && !r.isPermitted(StaleAdvice, breach{service: s})
	}
	if len(services) > 0 && lists.Count(services, isClosed) == len(services) {
		r.report(StaleAdvice, services[0], "closed", fmt.Sprintf("no loss is open, but: %s %v", printed.sentence, printed.flags))
	}
}

// restoredBy returns the services that a restore names.
func (r *Run) restoredBy(printed printedRestore) []*service {
	only := flagValue(printed.flags, "-only=")
	return lists.Filter(r.services, func(s *service) bool {
		return mentions(only, s.name) || s.directory() != "" && strings.Contains(only, s.source())
	})
}

// noteNewBackup records the files of each running service that the last backup of a command holds.
func (r *Run) noteNewBackup(args []string, began time.Time) {
	isBackupRun := args[0] == "backup" && len(args) > 1 && args[1] == "run"
	ids := backupID.FindAllString(r.last.Stdout, -1)
	if !r.backsUpData || len(ids) == 0 || args[0] != "apply" && !isBackupRun {
		return
	}
	id := slices.Max(ids)
	if _, isKnown := r.backupContents[id]; isKnown || id < began.UTC().Format(state.IDTime) {
		return
	}
	if undo := undoCommand.FindString(r.last.Stdout); strings.Contains(undo, id) {
		return // it holds the data from before the restore, and not what the tasks have now
	}
	var following []document.FollowingBackup
	if !isBackupRun && len(r.unfinished) > 0 {
		following = r.unfinished[len(r.unfinished)-1].FollowingBackups()
	}
	contents := map[*service][]string{}
	for _, s := range r.services {
		isTaken := r.isCovered(s) && (len(following) == 0 || state.IncludesApplication(following[0].Only, s.name))
		if tasks := r.tasksOf(s); isTaken && len(tasks) == 1 && r.dataProblem(s) == "" {
			contents[s] = slices.Concat(tasks[0].writes(), tasks[0].records())
		} else if isTaken {
			contents[s] = nil // the model can't tell what the backup has
		}
	}
	if r.backupContents == nil {
		r.backupContents = map[string]map[*service][]string{}
	}
	r.backupContents[id] = contents
}
