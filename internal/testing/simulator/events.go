package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// event is one kind of line in a script.
type event struct {
	// usage is the verb and its parameters: SERVICE and HOST name existing ones, a|b is a choice, NUMBER is a number,
	// and TEXT is the rest of the line.
	usage string
	// weight is how often random search draws the event, relative to the others.
	weight int
	// isHarmful is set if the event justifies an alarm even when all services run with their data afterwards.
	isHarmful    bool
	needsManager bool
	isInstant    bool // no time passes, and no task writes
	requires     func(*Run, arguments) bool
	run          func(*Run, arguments)
}

func (e event) verb() string         { return strings.Fields(e.usage)[0] }
func (e event) parameters() []string { return strings.Fields(e.usage)[1:] }

// arguments are the resolved parameters of an event.
type arguments struct {
	service *service
	host    *host
	number  int
	words   []string // all others, in their order
}

func (r *Run) resolve(e event, words []string) (args arguments, err error) {
	misused := fmt.Errorf("usage: %s", e.usage)
	for _, parameter := range e.parameters() {
		if parameter == "TEXT" {
			args.words = append(args.words, words...)
			return args, nil
		}
		if len(words) == 0 {
			return args, misused
		}
		word := words[0]
		switch words = words[1:]; {
		case parameter == "SERVICE":
			if args.service = r.service(word); args.service == nil {
				return args, fmt.Errorf("%w: there is no service %s", ErrNotApplicable, word)
			}
		case parameter == "HOST":
			if args.host = r.host(word); args.host == nil {
				return args, fmt.Errorf("%w: there is no host %s", ErrNotApplicable, word)
			}
		case parameter == "NUMBER":
			if args.number, err = strconv.Atoi(word); err != nil {
				return args, misused
			}
		case parameter == "NAME" || slices.Contains(strings.Split(parameter, "|"), word):
			args.words = append(args.words, word)
		default:
			return args, misused
		}
	}
	if len(words) > 0 {
		return args, misused
	}
	return args, nil
}

var events = slices.Concat(serviceEvents, hostEvents, commandEvents, undoEvents, joinEvents, secretEvents, lossEvents, editEvents,
	maintenanceEvents, exclusionEvents, walEvents, damageEvents, snapshotEvents, []event{
		{usage: "wait 6m|2h", weight: 2, run: func(r *Run, a arguments) {
			d, _ := time.ParseDuration(a.words[0]) // one of the choices
			r.backend.Wait(d)
		}, requires: func(r *Run, a arguments) bool { // hours of restarts take seconds to simulate
			return a.words[0] == "6m" || len(r.harms) == 0
		}},
		{usage: "expect exit|output|no-output|max-lines|tasks|copy TEXT", isInstant: true, run: (*Run).expect},
	})

// expect checks a script's own expectation of the last command, or of the cluster.
func (r *Run) expect(a arguments) {
	text := strings.Join(a.words[1:], " ")
	output := strings.Join(strings.Fields(r.last.output()), " ")
	var holds bool
	switch a.words[0] {
	case "exit":
		holds = text == strconv.Itoa(r.last.Status)
	case "output":
		holds = strings.Contains(output, text)
	case "no-output":
		holds = !strings.Contains(output, text)
	case "max-lines":
		limit, _ := strconv.Atoi(text) // 0 fails
		holds = strings.Count(r.last.Stdout, "\n") <= limit
	case "tasks":
		holds = text == r.describeTasks()
	case "copy":
		name, hostName, _ := strings.Cut(text, "@")
		isInPlace := func(file string) bool { return strings.HasPrefix(file, r.service(name).directory()+"/") }
		holds = slices.ContainsFunc(r.copies()[hostName], isInPlace)
	}
	if !holds {
		r.report(Unexpected, nil, r.event, fmt.Sprintf("the last command exited %d, and the tasks are: %s", r.last.Status, r.describeTasks()))
	}
}
