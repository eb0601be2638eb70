package schema

import (
	"bytes"
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// HCL's parser and evaluator recurse on brackets and on operators, and a stack overflow can't be recovered.
const (
	maxNesting   = 100
	maxOperators = 10_000
)

// tooDeep finds the token at which more brackets are open, or more operators are chained, than the limits allow.
func tooDeep(name string, data []byte) (hclsyntax.Token, bool) {
	if countBytes(data, "{[(") <= maxNesting && countBytes(data, "!-+*/%?&|=<>") <= maxOperators {
		return hclsyntax.Token{}, false // most files have no more in all
	}
	tokens, _ := hclsyntax.LexConfig(data, name, hcl.InitialPos)
	operators, outside := 0, []int{0} // for each open bracket, the operators that lead up to it
	for _, t := range tokens {
		innermost := len(outside) - 1
		switch {
		case opensBracket(t):
			outside = append(outside, operators)
		case closesBracket(t):
			operators, outside = outside[innermost], outside[:max(1, innermost)]
		case t.Type == hclsyntax.TokenComma, t.Type == hclsyntax.TokenEqual: // The next item or attribute begins.
			operators = outside[innermost]
		case isOperator(t):
			operators++
		}
		if len(outside)-1 > maxNesting || operators > maxOperators {
			return t, true
		}
	}
	return hclsyntax.Token{}, false
}

func countBytes(data []byte, set string) (count int) {
	for _, c := range []byte(set) {
		count += bytes.Count(data, []byte{c})
	}
	return count
}

func opensBracket(t hclsyntax.Token) bool {
	switch t.Type {
	case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp,
		hclsyntax.TokenTemplateControl:
		return true
	}
	return false
}

func closesBracket(t hclsyntax.Token) bool {
	switch t.Type {
	case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd:
		return true
	}
	return false
}

func isOperator(t hclsyntax.Token) bool {
	switch t.Type {
	case hclsyntax.TokenBang, hclsyntax.TokenMinus, hclsyntax.TokenPlus, hclsyntax.TokenStar, hclsyntax.TokenSlash,
		hclsyntax.TokenPercent, hclsyntax.TokenQuestion, hclsyntax.TokenAnd, hclsyntax.TokenOr, hclsyntax.TokenEqualOp,
		hclsyntax.TokenNotEqual, hclsyntax.TokenLessThan, hclsyntax.TokenLessThanEq, hclsyntax.TokenGreaterThan,
		hclsyntax.TokenGreaterThanEq:
		return true
	}
	return false
}

// errTooDeep reports the token that tooDeep has found.
func (l *loader) errTooDeep(at hclsyntax.Token) {
	if opensBracket(at) {
		l.err(at.Range, "Brackets nested too deeply", fmt.Sprintf("More than %d brackets are open here.", maxNesting),
			"Close the open brackets, or use locals.")
		return
	}
	l.err(at.Range, "Expression is too long", fmt.Sprintf("It has more than %d operators.", maxOperators), "Split it into locals.")
}

// parseExpression parses the text of a flag, of an environment variable or of the console. It returns nil after an error.
func (l *loader) parseExpression(name, text string) hclsyntax.Expression {
	if at, isDeep := tooDeep(name, []byte(text)); isDeep {
		l.errTooDeep(at)
		return nil
	}
	expr, ds := hclsyntax.ParseExpression([]byte(text), name, hcl.InitialPos)
	if l.addHCL(ds); ds.HasErrors() {
		return nil
	}
	return expr
}
