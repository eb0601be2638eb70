package schema

import (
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
