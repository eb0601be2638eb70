package schema

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

func TestLongChainsOfOperatorsAreRefused(t *testing.T) {
	open := func(text string, o Options) (*Console, diag.Diagnostics) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "x.rq.hcl"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return OpenConsole(dir, o)
	}
	console, _ := open("", Options{})
	for _, link := range []string{"!", "-", "1+", "true?1:", "!\n", strings.Repeat("!", 3000) + "("} {
		expr := "(" + strings.Repeat(link, 250_000/len(link)) + "1)"
		_, inFile := open("locals {\n  a = "+expr+"\n}\n", Options{})
		_, inFlag := open(`variable "a" { type = list(bool) }`, Options{Inputs: []Input{{Name: "a", Value: expr}}})
		_, inConsole := console.Eval(expr)
		for _, ds := range []diag.Diagnostics{inFile, inFlag, inConsole} {
			if len(ds) != 1 || ds[0].Summary != "Expression is too long" {
				t.Errorf("%.9q: %.300v", link, ds)
			}
		}
	}
	for _, expr := range []string{
		strings.Repeat("!", maxOperators) + "true",
		"length([" + strings.Repeat("-1,", 2*maxOperators) + "]) > 0",
		`"` + strings.Repeat("-", 2*maxOperators) + `" != ""`,
	} {
		if got, ds := console.Eval(expr); got != "true" {
			t.Errorf("%.20s is %q: %.300v", expr, got, ds)
		}
	}
}
