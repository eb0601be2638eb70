package schema

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// keysTwice tells of keys that stand twice in one { … }: HCL takes the last one, and a line that was
// copied and not renamed would make a node vanish.
func (l *loader) keysTwice(file string, node hclsyntax.Node) {
	_ = hclsyntax.VisitAll(node, func(n hclsyntax.Node) hcl.Diagnostics {
		object, is := n.(*hclsyntax.ObjectConsExpr)
		if !is {
			return nil
		}
		lines := map[string]int{}
		for _, item := range object.Items {
			key, at := l.writtenKey(file, item.KeyExpr), item.KeyExpr.Range()
			if first := lines[key]; first > 0 {
				report := l.err
				if !strings.HasSuffix(file, configSuffix) {
					report = l.errHidden // a value beside it may be secret
				}
				if l.hidden[file] {
					key = "This key"
				}
				report(at, "Duplicate key", fmt.Sprintf("%s is already set on line %d.", key, first), "Rename or remove one of them.")
				continue
			}
			lines[key] = at.Start.Line
		}
		return nil
	})
}

// writtenKey is a key in quotes, or the expression that makes it: two that are written alike make the same one.
func (l *loader) writtenKey(file string, e hclsyntax.Expression) string {
	if word := hcl.ExprAsKeyword(e); word != "" {
		return strconv.Quote(word)
	}
	if len(e.Variables()) == 0 {
		if v, ds, fits := l.limited(e, nil); fits && !ds.HasErrors() && !v.IsNull() && v.IsKnown() {
			if text, err := convert.Convert(v, cty.String); err == nil {
				return strconv.Quote(text.AsString())
			}
		}
	}
	return string(e.Range().SliceBytes(l.src[file]))
}
