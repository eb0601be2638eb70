package simulator

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	// mostRemedies is how many printed commands may be needed for one problem.
	mostRemedies = 3
	// mostRepeats is how often one of them may be needed again, as a backup is after each further attempt.
	mostRepeats = 1
	// plainApply follows every remedy.
	plainApply = "requeen apply"
	// lockExpiry is longer than the locks of a killed run last.
	lockExpiry = 6 * time.Minute
)

// check does what a team does until apply and status succeed, and checks the printed commands on the way.
func (r *Run) check() {
	r.repairEnvironment()
	problems := r.applyAndAsk()
	if slices.ContainsFunc(r.services, func(s *service) bool { return r.dataProblem(s) != "" }) {
		r.isRepeating = true
		r.backUp()
		r.clones++
		problems = r.applyAndAsk()
		r.isRepeating = false
	}
	tried := map[subject][]string{}
	for len(problems) > 0 && r.violation == nil {
		if r.followRemedies(problems, tried); r.violation == nil {
			problems = r.applyAndAsk()
		}
	}
	for _, s := range r.services {
		if r.isDown(s) && !slices.ContainsFunc(r.notes, func(f finding) bool { return mentions(f.Text, s.name) }) {
			r.report(FalseSuccess, s, "down", "apply and status succeed, and do not say that "+s.name+" is down")
		}
	}
	r.checkMaintenanceHasEnded()
	if r.saved != nil && len(r.harms) > 0 {
		r.saved.isFromBeforeRepair = true
	}
	r.harms = nil
	for _, h := range r.hosts {
		h.isEmpty = false
	}
}

// repairEnvironment ends the faults that no command of requeen can end.
func (r *Run) repairEnvironment() {
	r.fault = Fault{}
	r.endMishaps()
	if r.isStorageDown {
		r.isStorageDown = false
		r.backend.SetStorageDown(false)
	}
	for _, h := range lists.Filter(r.hosts, func(h *host) bool { return h.isOff }) {
		r.powerOn(h)
		r.settle()
	}
	for _, h := range lists.Filter(r.hosts, func(h *host) bool { return h.lacksShare }) {
		r.mountShare(h)
	}
	if slices.Contains(r.harms, "fault") {
		r.backend.Wait(lockExpiry)
	}
}

// applyAndAsk runs apply and status, and returns their problems.
func (r *Run) applyAndAsk() []finding {
	applied := r.apply()
	r.backend.Settle()
	problems := r.status()
	if applied.Status != 0 {
		text := applied.Stderr
		if !strings.Contains(text, "Error:") {
			text = applied.Stdout
		}
		problems = append(problems, finding{Code: codePattern.FindString(text), Text: text, Remedy: unwrap(text)})
	}
	return problems
}

// unwrap joins the lines of each paragraph. A command on its own line keeps its line end.
func unwrap(output string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "docker ") || strings.HasPrefix(line, "requeen ") {
			b.WriteString("\n" + line + "\n")
		} else {
			b.WriteString(" " + line)
		}
	}
	return b.String()
}

// remedyPattern matches a command up to the end of its sentence, or a line of HCL.
var remedyPattern = regexp.MustCompile(`(?m)(docker (?:service (?:update|rollback|scale|rm)|node (?:update|rm|demote)) .*?)(?:[.,;] |\.?$)` +
	`|(requeen (?:plan|apply|abandon|backup run \w+)(?: '?-\S*[^\s.,;:)])*)` +
	`|(On \w+: rm \S+/hold|availability = "active"|node "\w+": labels = \{.*?\}` +
	`|replaces = \["\w+"\] into the node)`)

// subject identifies a problem across rounds.
type subject struct {
	service *service
	code    string
}

// followRemedies takes the first problem that prints a command which was not tried for it, and types that command.
// If there is none, the first problem gets another attempt with its first command.
func (r *Run) followRemedies(problems []finding, tried map[subject][]string) {
	subjectOf := func(f finding) subject { return subject{r.mentionedIn(f.Text), f.Code} }
	commandsOf := func(f finding) []string {
		all := lists.Map(remedyPattern.FindAllStringSubmatch(f.Remedy, -1), func(m []string) string { return m[1] + m[2] + m[3] })
		all = slices.DeleteFunc(all, func(command string) bool { return strings.Contains(command, "-restore=TIME") })
		return without(all, []string{plainApply, "requeen plan"})
	}
	untried := func(f finding) []string { return without(commandsOf(f), tried[subjectOf(f)]) }
	f := problems[max(0, slices.IndexFunc(problems, func(f finding) bool { return len(untried(f)) > 0 }))]
	about, command := subjectOf(f), slices.Concat(untried(f), commandsOf(f), []string{plainApply})[0]
	typed := append(slices.Clone(tried[about]), command)
	if len(typed) > mostRemedies+mostRepeats || len(lists.SortedUnique(typed)) > mostRemedies {
		r.report(UnsafeAdvice, about.service, f.Code, "the printed commands do not lead to success: "+f.Text)
		return
	}
	if tried[about] = append(tried[about], command); command == plainApply {
		return
	}
	before := r.storedWrites()
	if left := leftWritesPattern(command).FindStringSubmatch(f.Remedy); left != nil && about.service != nil {
		r.giveUpWritesOn(about.service, left[1])
	}
	r.follow(command)
	r.settle()
	if lost := without(before, r.storedWrites()); len(lost) > 0 {
		r.report(UnsafeAdvice, about.service, "loss", fmt.Sprintf("%q has destroyed the only copy of %s", command, lost[0]))
	}
}

// leftWritesPattern matches the advice for a command if that names a host whose writes the command leaves behind.
func leftWritesPattern(command string) *regexp.Regexp {
	return regexp.MustCompile(`leaves its newer writes on (\w+), on a manager:\s+` + regexp.QuoteMeta(command))
}

func (r *Run) follow(command string) {
	r.log("--- as printed: " + command)
	command = strings.TrimSuffix(command, " && docker swarm ca --rotate") // which is not simulated
	words := strings.Fields(strings.ReplaceAll(command, "'", ""))
	switch {
	case words[0] == "docker":
		if s := r.mentionedIn(words[len(words)-1]); s != nil && slices.Contains(words, "--constraint-add") {
			r.giveUpDeletedWrites(s) // by choosing a copy
		} else if s != nil && s.kind == kindShare && slices.Contains(words, "--force") && r.dataProblem(s) == "" {
			s.acknowledged = intersection(s.acknowledged, r.inFirstBackup(s)) // the advice is to save the local writes by hand
		}
		if err := r.typeDocker(words[1:]); err != nil {
			r.report(UnsafeAdvice, r.mentionedIn(command), "typed", fmt.Sprintf("%q fails: %v", command, err))
		}
	case words[0] == "availability":
		for _, h := range r.hosts {
			r.declareAvailability(h, "active")
		}
	case words[0] == "On":
		r.backend.RemoveHolds(strings.TrimSuffix(words[1], ":"))
	case words[0] == "replaces":
		r.declareFormerName(strings.Trim(words[2], `["]`))
	case words[0] == "node":
		r.setAttribute(nodeHeader(strings.Trim(words[1], `":`)), words[2], strings.Join(words[4:], " "))
	case words[1] == "backup":
		r.noteBackup(func() Result { return r.requeen(Fault{}, words[1:]...) })
	case words[1] == "abandon":
		r.requeen(Fault{}, append(words[1:], "-auto-approve")...)
	default:
		r.apply(without(words[2:], []string{"-auto-approve"})...)
	}
}

var scalePattern = regexp.MustCompile(`(?:scale \S+=|--replicas[ =])(\d+)`)

// typeDocker runs any docker command on a manager, and updates the model.
func (r *Run) typeDocker(args []string) error {
	manager, command := r.manager(), strings.Join(args, " ")
	if manager == nil {
		return fmt.Errorf("no manager answers for docker %s", command)
	}
	if s := r.mentionedIn(args[len(args)-1]); s != nil {
		if match := scalePattern.FindStringSubmatch(command); match != nil {
			s.replicas, _ = strconv.Atoi(match[1]) // of digits
		}
		s.isRemoved = s.isRemoved || args[0] == "service" && args[1] == "rm"
	}
	return r.backend.Docker(manager.name, args...)
}
