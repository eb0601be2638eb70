//go:build lab

package scenario

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/schema"
)

// choice is how the advice begins for a service that runs away from its home. The first choice needs no name.
type choice string

const (
	bringData  choice = "To bring its data here"
	acceptCopy choice = "To keep it there"
)

const requeenCommand = `requeen (?:plan|apply|abandon|backup run \w+)(?: -\S*[^\s.,;:)])*`

var (
	// remedyCommand matches what changes something: a command up to the end of its sentence, or a line of HCL.
	remedyCommand = regexp.MustCompile(`(?m)(?::\s+|^\s+)(docker (?:service (?:update|rollback|scale|rm)|node update|start) .*?)(?:\. |\.?$)` +
		`|(` + requeenCommand + `)|(availability = "active")`)
	restOfSentence = regexp.MustCompile(`^[^.,]*`)
	findingMark    = regexp.MustCompile(`(?m)^ {0,2}([!?-]|Error:|Warning:) [^ ]`)
	givingUp       = regexp.MustCompile(`^docker service (?:rm \S+|scale \S+=0)$`)
	replicasFlag   = regexp.MustCompile(` --replicas (\d+)`)
	newerWrites    = regexp.MustCompile(`.*newer writes(?: on ([\w-]+))?`)
)

// remedy is a printed command.
type remedy struct {
	command string
	advice  string   // the text since the command before it
	rest    string   // of its sentence
	about   []string // the applications that the command names, or else its finding
}

// mentions reports whether a text has a name as a word of its own.
func mentions(text, name string) bool {
	return regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w-])`).MatchString(text)
}

func applicationsIn(text string) []string {
	names := lists.Map(allApplications, func(a journalApplication) string { return a.name })
	return lists.Filter(names, func(name string) bool { return mentions(text, name) })
}

// findings returns the parts of an output that begin with one of some marks, each with its further lines.
func findings(output string, marks ...string) (parts []string) {
	starts := findingMark.FindAllStringSubmatchIndex(output, -1)
	for i, at := range starts {
		end := len(output)
		if i+1 < len(starts) {
			end = starts[i+1][0]
		}
		if slices.Contains(marks, output[at[2]:at[3]]) {
			parts = append(parts, output[at[0]:end])
		}
	}
	return parts
}

// remediesIn returns the commands of a red result in their order, but for those that tie a service in advance.
func remediesIn(r result) []remedy {
	if r.status == 0 {
		return nil
	}
	return remediesOf(slices.DeleteFunc(slices.Concat(findings(r.stdout, "!", "?"), findings(r.stderr, "Error:")), untiedProblem.MatchString))
}

// remediesOf returns the commands of some findings in their order.
func remediesOf(texts []string) (remedies []remedy) {
	for _, text := range texts {
		end := 0
		for _, at := range remedyCommand.FindAllStringSubmatchIndex(text, -1) {
			from, to := max(at[2], at[4], at[6]), max(at[3], at[5], at[7])
			next := remedy{command: text[from:to], advice: oneLine(text[end:from]), rest: oneLine(restOfSentence.FindString(text[to:]))}
			if next.about = applicationsIn(next.command); len(next.about) == 0 {
				next.about = applicationsIn(text[:from])
			}
			remedies, end = append(remedies, next), to
		}
	}
	return remedies
}

// followsRemedies types the first remedy that the red results print for each application. It gives up only those that are unwanted,
// and takes the team's choice where there is one. It reports whether there was any.
func (e *editedSwarm) followsRemedies(applied, status result) bool {
	e.t.Helper()
	var typed, served []string
	for _, r := range slices.Concat(remediesIn(applied), remediesIn(status)) {
		isUnwanted := slices.ContainsFunc(r.about, func(name string) bool { return e.expected.unwanted[name] })
		isFirst := slices.ContainsFunc(r.about, func(name string) bool { return !slices.Contains(served, name) }) || len(r.about)+len(typed) == 0
		isChosen := !slices.ContainsFunc(r.about, func(name string) bool { return !strings.Contains(r.advice, string(e.expected.chosen[name])) })
		if !isFirst || !isChosen || isUnwanted != givingUp.MatchString(r.command) {
			continue
		}
		if served = append(served, r.about...); !slices.Contains(typed, r.command) {
			typed = append(typed, r.command)
			e.follows(r)
		}
	}
	return len(typed) > 0
}

func (e *editedSwarm) follows(r remedy) {
	e.t.Helper()
	e.t.Logf("as printed for %v: %s", r.about, r.command)
	for _, a := range lists.Filter(allApplications, func(a journalApplication) bool { return slices.Contains(r.about, a.name) }) {
		e.notesAnnouncement(a, r)
		if isFirstHalf := strings.HasSuffix(r.command, " -backup"); !isFirstHalf {
			delete(e.expected.chosen, a.name)
		}
	}
	switch strings.Fields(r.command)[0] {
	case "docker":
		e.typesDocker(r)
	case "requeen":
		words := strings.Fields(r.command)
		e.typesRequeen(words[1], words[2:])
	default:
		e.sets(e.namedNode(r.advice+" "+r.rest).Name, "availability", cty.StringVal("active"))
	}
}

// notesAnnouncement notes what a remedy says that it does to an application.
func (e *editedSwarm) notesAnnouncement(a journalApplication, r remedy) {
	_, address := e.writer.ask(e.ctx, a, "read", "log ")
	if match := newerWrites.FindStringSubmatch(r.advice); match != nil {
		e.expected.sentBack[a.name] = cmp.Or(e.block(match[1]).Address, address)
	}
	if strings.Contains(r.advice, string(acceptCopy)) {
		e.expected.accepted[a.name] = address
	}
	if match := replicasFlag.FindStringSubmatch(r.command); match != nil {
		e.expected.replicas[a.name], _ = strconv.Atoi(match[1]) // of digits
	}
	if givingUp.MatchString(r.command) {
		e.expected.replicas[a.name] = 0
	}
}

// namedNode returns the node that a text names last.
func (e *editedSwarm) namedNode(text string) schema.Node {
	e.t.Helper()
	nodes := e.blocks("")
	for _, word := range slices.Backward(strings.Fields(text)) {
		if n := lists.Find(nodes, func(n schema.Node) bool { return mentions(word, n.Name) }); n.Name != "" {
			return n
		}
	}
	e.t.Fatalf("rule 2: no node is named in %q", text)
	return schema.Node{}
}

// typesDocker runs a command on a manager. One for a container runs on the node that the advice names.
func (e *editedSwarm) typesDocker(r remedy) {
	e.t.Helper()
	n := e.blocks("manager")[0]
	if strings.HasPrefix(r.command, "docker start ") {
		n = e.namedNode(r.advice)
	}
	ctx, cancel := context.WithTimeout(e.ctx, 2*time.Minute)
	defer cancel()
	if _, err := e.lab.Run(ctx, e.hostOf(n), r.command); err != nil {
		e.t.Errorf("rule 2: %s does not work as typed: %v", r.command, err)
	}
}

// typesRequeen runs a command, and approves what it asks. A plan is applied.
func (e *editedSwarm) typesRequeen(command string, arguments []string) result {
	e.t.Helper()
	switch command {
	case "plan":
		p, _ := e.plans(arguments...)
		return e.applies(p)
	case "apply":
		p, _ := e.plans(lists.Filter(arguments, func(flag string) bool { return !strings.HasPrefix(flag, "-approve") })...)
		e.expected.approve(p)
		approvals := lists.Map(apply.NeedsApproval(&p.Plan), func(code string) string { return "-approve=" + code })
		written := e.writer.sofar()
		r := e.run(slices.Concat([]string{command, "-auto-approve"}, arguments, approvals)...)
		if slices.Contains(arguments, "-backup") && strings.Contains(r.stdout, "Backup") {
			e.backedUp = written
		}
		return r
	case "abandon":
		return e.run(append([]string{command, "-auto-approve"}, arguments...)...)
	}
	return e.run(append([]string{command}, arguments...)...)
}
