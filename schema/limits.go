package schema

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

const (
	// maxValue bounds what one expression makes, and maxMade what a configuration makes on the way,
	// in bytes or so: a few lines can ask for more memory than there is.
	maxValue = 16 << 20
	maxMade  = 256 << 20
	// maxDigits bounds a number. An unquoted hash such as 7e12345 is one of many thousand digits.
	maxDigits = 512
	// maxTests bounds how often one expression asks the conditions of its loops, which may drop every turn and make nothing.
	maxTests = 1_100_000

	perItem = 16
	perTurn = 512 // of a for: its time counts, too
)

const tooLargeRemedy = "Use fewer or smaller parts. If it is a string, such as a hash, put it in quotes."

var errTooLarge = errors.New("the result would be too large")

// meter counts what is made while expressions are evaluated.
type meter struct {
	made  int
	tests int // of the expression that is evaluated now
	over  bool
	// isExhausted reports that the values which are kept leave no room for more.
	isExhausted bool
}

// spend ends the evaluation once too much was made: HCL goes on after an error.
func (m *meter) spend(n int) {
	if m.made += n; m.made > maxMade || m.tests > maxTests {
		m.over = true
		panic(errTooLarge)
	}
}

// within has an expression evaluated, and tells whether that kept to the limits, as evaluate tells it of the result.
func (m *meter) within(expr hclsyntax.Expression, evaluate func() bool) (fits bool) {
	if writesHugeNumber(expr) {
		return false
	}
	before := m.made
	defer func() {
		if r := recover(); r != nil && !m.over {
			panic(r)
		}
		if fits = fits && !m.over; !fits {
			m.discardSince(before)
		}
	}()
	m.tests = 0
	return evaluate()
}

// discardSince stops counting what a failed expression has made, unless the earlier values are what left it no room.
func (m *meter) discardSince(before int) {
	m.over = false
	if m.made > maxMade && before > maxMade/2 {
		m.isExhausted = true
	} else {
		m.made = before
	}
}

// metered is an expression whose value is counted: the body or the condition of a for, or a part of a text.
type metered struct {
	*hclsyntax.ParenthesesExpr
	meter *meter
	costs int // beside the value itself
	tests int // 1 for a condition
}

// Value implements hcl.Expression.
func (m *metered) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, ds := m.Expression.Value(ctx)
	if hugeNumber(v) {
		m.meter.over = true
		panic(errTooLarge)
	}
	m.meter.tests += m.tests
	m.meter.spend(m.costs + width(v))
	return v, ds
}

// meterAll puts meters where an expression can multiply what it is given.
func (m *meter) meterAll(node hclsyntax.Node) {
	var loops []*hclsyntax.ForExpr
	var texts []*hclsyntax.TemplateExpr
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		switch x := n.(type) {
		case *hclsyntax.ForExpr:
			loops = append(loops, x)
		case *hclsyntax.TemplateExpr:
			texts = append(texts, x)
		}
		return nil
	})
	for _, x := range loops {
		x.ValExpr = &metered{parenthesis(x.ValExpr), m, perTurn, 0}
		if x.CondExpr != nil {
			x.CondExpr = &metered{parenthesis(x.CondExpr), m, 0, 1}
		}
	}
	for _, x := range texts {
		for i, part := range x.Parts {
			if _, plain := part.(*hclsyntax.LiteralValueExpr); !plain {
				x.Parts[i] = &metered{parenthesis(part), m, perItem, 0}
			}
		}
	}
}

// width is the length of a text, and the number of items of anything else.
func width(v cty.Value) int {
	v, _ = v.Unmark()
	switch t := v.Type(); {
	case v.IsNull() || !v.IsKnown():
		return 0
	case t == cty.String:
		return len(v.AsString())
	case t.IsTupleType() || t.IsObjectType() || t.IsCollectionType():
		return v.LengthInt() * perItem
	}
	return 0
}

// hugeNumber tells whether a value is a number that no text should be made of.
func hugeNumber(v cty.Value) bool {
	v, _ = v.Unmark()
	if v.Type() != cty.Number || v.IsNull() || !v.IsKnown() || v.AsBigFloat().IsInf() {
		return false
	}
	e := new(big.Float).Copy(v.AsBigFloat()).MantExp(nil)
	return max(e, -e) > maxDigits*10/3
}

// writesHugeNumber tells whether such a number stands in an expression. HCL makes a text of it wherever one is
// wanted, before any meter sees it.
func writesHugeNumber(expr hclsyntax.Expression) (found bool) {
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		var steps hcl.Traversal
		switch x := n.(type) {
		case *hclsyntax.LiteralValueExpr:
			found = found || hugeNumber(x.Val)
		case *hclsyntax.ScopeTraversalExpr:
			steps = x.Traversal
		case *hclsyntax.RelativeTraversalExpr:
			steps = x.Traversal
		}
		for _, step := range steps {
			if index, is := step.(hcl.TraverseIndex); is {
				found = found || hugeNumber(index.Key)
			}
		}
		return nil
	})
	return found
}

// fitsLimit tells whether a value is one that can be worked with. It looks at no more of it
// than the limit allows: what is shared in a value counts each time.
func fitsLimit(v cty.Value) bool {
	left, huge := maxValue, false
	_ = cty.Walk(v, func(_ cty.Path, v cty.Value) (bool, error) {
		left -= perItem + width(v)
		if huge = hugeNumber(v); huge || left < 0 {
			return false, errTooLarge
		}
		return true, nil
	})
	return left >= 0 && !huge
}

var formatWidth = regexp.MustCompile(`%[-+ #0]*([0-9]*)(?:\.([0-9]+))?`)

// multiplies are the functions that make much of little, with what they would make at most.
var multiplies = map[string]func(args []cty.Value) int{
	"setproduct": func(args []cty.Value) int {
		n := 1
		for _, a := range args {
			if n = n * max(1, width(a)/perItem); n > maxValue {
				return n
			}
		}
		return n * len(args) * perItem
	},
	"join": func(args []cty.Value) int {
		n := 0
		for _, a := range args[1:] {
			n += width(a) / perItem
		}
		return width(args[0]) * n
	},
	"replace": func(args []cty.Value) int { return (width(args[0]) + 1) * width(args[2]) },
	"indent": func(args []cty.Value) int {
		by, _ := args[0].AsBigFloat().Int64()
		return int(min(by, maxValue+1)) * (width(args[1]) + 1)
	},
	"format": widestFormat, "formatlist": widestFormat,
}

func widestFormat(args []cty.Value) int {
	if args[0].Type() != cty.String {
		return 0
	}
	total := 0
	for _, m := range formatWidth.FindAllStringSubmatch(args[0].AsString(), -1) {
		for _, digits := range m[1:] {
			n, err := strconv.Atoi(digits)
			if err != nil && digits != "" {
				return maxValue + 1
			}
			total += min(n, maxValue+1)
		}
	}
	return total
}

// tooMuch tells whether a function would make more of its arguments than a value may be.
func tooMuch(name string, args []cty.Value) bool {
	would := multiplies[name]
	plain := make([]cty.Value, len(args))
	for i, a := range args {
		if plain[i], _ = a.Unmark(); plain[i].IsNull() || !plain[i].IsKnown() || hugeNumber(plain[i]) {
			return hugeNumber(plain[i])
		}
	}
	return would != nil && len(plain) > 0 && would(plain) > maxValue
}
