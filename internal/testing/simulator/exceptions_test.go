package simulator_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

func TestReadmeListsTheExceptions(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	must(t, err)
	table := "| exception | to | reason |\n|---|---|---|\n"
	for _, e := range simulator.Exceptions {
		table += fmt.Sprintf("| `%s` | `%s` | %s |\n", e.Name, e.Invariant, e.Reason)
	}
	if !strings.Contains(string(readme), table+"\n") {
		t.Errorf("README.md must have this table:\n%s", table)
	}
}
