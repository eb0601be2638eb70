package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Review is a plan as it is given to whoever approves it.
type Review struct {
	Plan   *plan.Plan
	Digest string
	// File is the plan file, and Dir the directory of -chdir, as the command that
	// applies it has to name them; Dir is empty where there was none.
	File, Dir string
	// Approvals are what of the plan must be approved, as apply tells it.
	Approvals []string
	// HowToApply is markdown that stands in place of that command, where a pipeline applies the plan.
	HowToApply string
	// IsApprovedByReview is set where the pull request approves the plan, so the markdown names no digest or flag.
	IsApprovedByReview bool
}

// Command is what to type to apply the plan and nothing else.
func (r Review) Command() string {
	flags := strings.Join(lists.Map(r.Plan.Variables, variableFlag), "")
	return r.typed("apply " + flags + "-digest " + r.Digest)
}

// variableFlag returns a variable's flag, and a space. A secret comes from the shell, which stops if it is not set.
func variableFlag(v document.Variable) string {
	switch {
	case v.File != "":
		return "-var-file " + words.Argument(plain(v.File)) + " "
	case v.IsSecret:
		name := strings.ReplaceAll(marked(v.Name), ".", "_")
		return "-var " + words.Argument(plain(v.Name)) + `="${RQ_VAR_` + name + `:?}" `
	}
	return "-var " + words.Argument(plain(v.Name+"="+v.Value)) + " "
}

// environment returns the variable files and the values that are no secret. They tell apart the swarms of one configuration.
func (r Review) environment() []string {
	shown := lists.Filter(r.Plan.Variables, func(v document.Variable) bool { return !v.IsSecret })
	return lists.Map(shown, func(v document.Variable) string { return cmp.Or(v.File, v.Name+"="+v.Value) })
}

// Reasons is what to type to see all that the plan says, with the reason for each backup.
func (r Review) Reasons() string { return r.typed("show -json") }

// typed is a command for the plan file.
func (r Review) typed(command string) string {
	file := r.File
	if strings.HasPrefix(file, "-") { // else it would be read as a flag
		file = "./" + file
	}
	return Typed(r.Dir, command+" "+words.Argument(plain(file)))
}

// Typed is a command as one types it where -chdir named dir, "" where there was none.
func Typed(dir, command string) string {
	if dir == "" {
		return "requeen " + command
	}
	return "requeen -chdir=" + words.Argument(plain(dir)) + " " + command
}

// verdict is what the plan comes to, in one line.
func (r Review) verdict() string {
	counts := forecastCounts(r.Plan)
	switch {
	case counts == "":
		return r.stepsVerdict()
	case r.Plan.LessensProtection():
		return r.stepsVerdict() + " Services: " + counts + "."
	}
	return "Services: " + counts + ". " + r.stepsVerdict()
}

func (r Review) stepsVerdict() string {
	p := r.Plan
	if len(p.Steps) == 0 {
		if len(p.Unmet) > 0 {
			return "No steps, but " + words.Count(len(p.Unmet), "goal is", "goals are") + " not reached."
		}
		return nothingToDo(p)
	}
	parts := riskCounts(p.Steps)
	if isAllSafe := !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Risk != plan.Safe }); isAllSafe && hasTrouble(p) {
		parts = []string{"they stop nothing, but not all services run as they should"}
	}
	text := words.Count(len(p.Steps), "step", "steps") + ": " + strings.Join(parts, ", ") + "."
	if p.LessensProtection() {
		text = lessProtectionVerdict(p)
	}
	if len(p.Unmet) > 0 {
		text += " " + words.Count(len(p.Unmet), "goal is", "goals are") + " not reached."
	}
	return text
}

// summary is the plan's, "" where the verdict has said it.
func (r Review) summary() string {
	text := words.Capital(words.Sentence(r.Plan.Summary))
	if strings.HasSuffix(strings.ToLower(r.verdict()), strings.ToLower(text)) {
		return ""
	}
	return text
}

// riskCounts say how many steps of each risk there are, the worst first.
func riskCounts(steps []plan.Step) []string {
	var parts []string
	for _, risk := range []plan.Risk{plan.Destructive, plan.Deletes, plan.Interrupts, plan.Safe} {
		n := lists.Count(steps, func(s plan.Step) bool { return s.Risk == risk })
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, riskWords[risk]))
		}
	}
	return parts
}

// riskWords go with a number.
var riskWords = map[plan.Risk]string{plan.Destructive: "destructive", plan.Deletes: "deleting", plan.Interrupts: "interrupting", plan.Safe: "safe"}

// Stake says in a clause why a plan needs its approvals.
func Stake(p *plan.Plan, approvals []string) string {
	if isOntoEmptyHosts(p, approvals) {
		return "This plan restores a backup onto hosts that are in no swarm"
	}
	return "This plan destroys something"
}

// isOntoEmptyHosts reports whether a plan needs its approvals only to restore a backup where it replaces nothing.
func isOntoEmptyHosts(p *plan.Plan, approvals []string) bool {
	isInSwarm := func(h plan.HostPrint) bool { return h.NodeID != "" || h.ClusterID != "" }
	replacesData := func(s plan.Step) bool { return s.Kind != plan.Restore && s.Risk == plan.Destructive }
	isLoss := func(code string) bool {
		return code != diag.StateGoesBack && code != diag.ManagerUnfenced && code != diag.ConstraintDropped && code != diag.OlderCopyUsed
	}
	goesBackOnly := slices.Contains(approvals, diag.StateGoesBack) && !slices.ContainsFunc(approvals, isLoss)
	return goesBackOnly && !slices.ContainsFunc(p.Fingerprint.Hosts, isInSwarm) && !slices.ContainsFunc(p.Steps, replacesData)
}

// destroys tells whether anything of the plan must be approved.
func (r Review) destroys() bool { return len(r.Approvals) > 0 }

// stepHazards are the codes of the hazards of a step.
func stepHazards(p *plan.Plan, id int) []string {
	var codes []string
	for _, h := range p.Hazards {
		if h.Step == id && !slices.Contains(codes, h.Code) {
			codes = append(codes, h.Code)
		}
	}
	return codes
}

// onNodes are the node or nodes of a step, as they are called.
func onNodes(s plan.Step) string {
	names := append([]string{onNode(s)}, s.With...)
	if len(names) < 5 { // in a column, a list without an "and"
		return strings.Join(names, ", ")
	}
	return words.Some(names)
}

// onNode is what a step is on.
func onNode(s plan.Step) string { return cmp.Or(s.Where(), "-") }

// title is a code's title; a code that this program does not know has none.
func title(code string) string {
	row, _ := diag.Lookup(code)
	return row.Title
}

// sentences are the first ones of a text, as many as have enough bytes.
func sentences(text string, enough int) string {
	for end := 0; ; {
		next := strings.Index(text[end:], ". ")
		if next < 0 {
			return text
		}
		if end += next + 1; end >= enough {
			return text[:end]
		}
	}
}

// short is the beginning of a text: its first sentences, cut at a word.
func short(text string) string {
	const enough, most = 60, 150
	text = sentences(plain(strings.TrimSpace(text)), enough)
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most])
		if blank := strings.LastIndex(text, " "); blank > most/2 {
			text = text[:blank]
		}
		text = strings.TrimRight(text, " ,;:") + " …"
	}
	return text
}
