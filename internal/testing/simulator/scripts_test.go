package simulator_test

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

var (
	scriptFiles = flag.String("scripts", "testdata/*.sim", "the pattern of the scripts that TestScripts runs")
	printsLog   = flag.Bool("log", false, "print the commands and their output also for a script that passes")
)

type script struct{ name, text string }

func readScripts(t *testing.T, pattern string) (scripts []script) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		scripts = append(scripts, script{strings.TrimSuffix(filepath.Base(file), ".sim"), string(text)})
	}
	return scripts
}

func TestScripts(t *testing.T) { forEachScript(t, *scriptFiles, expectPass) }

func expectPass(t *testing.T, s script) {
	run, err := simulate(t, func(r *simulator.Run) error { return r.Play(s.text) })
	if err != nil || *printsLog {
		t.Log(run.Log.String())
	}
	must(t, err)
}

const knownFailures = "testdata/known/*.sim"

// A known failure's script has lines "# known: VIOLATION" or "# known: VIOLATION after EVENTS". Both are regular
// expressions: the first for the start of the violation, the second for the script with its lines joined by "; ".
var knownLine = regexp.MustCompile(`(?m)^# known: (.*?)(?: after (.*))?$`)

func (s script) explains(events []string, err error) bool {
	if v, ok := errors.AsType[*simulator.Violation](err); !ok || v.Cause == "loss" || v.Cause == "deletion" {
		return false
	}
	for _, match := range knownLine.FindAllStringSubmatch(s.text, -1) {
		isSame := regexp.MustCompile(`(?s)(^|\): )(` + match[1] + `)`).MatchString(err.Error())
		if isSame && regexp.MustCompile(match[2]).MatchString(strings.Join(events, "; ")) {
			return true
		}
	}
	return false
}

// knownFailure returns the name of the known failure that explains an error, or "".
func knownFailure(t *testing.T, events []string, err error) string {
	for _, s := range readScripts(t, knownFailures) {
		if err != nil && s.explains(events, err) {
			return s.name
		}
	}
	return ""
}
