package schema

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// TestEachExpressionHasItsOwnTurns: each of many nodes looks itself up in a list, and together they take more turns
// than one expression may. The meter is set as if that had happened.
func TestEachExpressionHasItsOwnTurns(t *testing.T) {
	c, _ := OpenConsole(t.TempDir(), Options{})
	const lookup = `[for i in range(3) : i if i == 2][0]`
	c.l.meter = meter{made: maxMade, tests: maxTests}
	if got, ds := c.Eval(lookup); got != "2" {
		t.Fatalf("in the console: %q, %v", got, ds)
	}
	expr, _ := hclsyntax.ParseExpression([]byte(lookup), "lookup", hcl.InitialPos)
	c.l.admit("lookup", expr)
	c.l.meter.tests = maxTests
	if _, ok := c.l.eval(expr, scope{}); !ok {
		t.Errorf("in a file: %v", c.l.finish())
	}
}

func TestErrorsAreCapped(t *testing.T) {
	_, ds := Load(writeFiles(t, oneFile(strings.Repeat("x {}\n", 5000))), Options{})
	if last := ds[len(ds)-1]; len(ds) != maxDiagnostics+1 || !strings.Contains(last.Detail, "100 of 500") {
		t.Errorf("%d diagnostics, which end with %+v", len(ds), last)
	}
}

// The values before a refused one are kept, so a refusal must not begin the count anew.
func TestValuesStayWithinTheirTotal(t *testing.T) {
	c, _ := OpenConsole(t.TempDir(), Options{})
	c.l.meter.made = maxMade - 1
	for range 3 {
		expr, _ := hclsyntax.ParseExpression([]byte(`[for i in range(3) : i]`), "loop", hcl.InitialPos)
		c.l.admit("loop", expr)
		if _, ok := c.l.eval(expr, scope{}); ok {
			t.Error("a value was made beyond the limit")
		}
	}
	if ds := c.l.diags; len(ds) != 1 || ds[0].Summary != "Values are too large together" {
		t.Errorf("got %v", ds)
	}
}
