package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// sensitive marks a value that may be shown nowhere, unsetEnv one that is
// unknown because an environment variable is not set.
type (
	sensitiveMark struct{}
	unsetEnv      string
)

// scope is what an expression sees besides var and local.
type scope struct {
	each   *each
	noRefs bool // nothing at all, as in a variable's default
}

type each struct{ key, value cty.Value }

// eval evaluates an expression. False means that it failed and that this, or
// the failure of what it refers to, has been told.
func (l *loader) eval(expr hclsyntax.Expression, sc scope) (cty.Value, bool) {
	if line := l.unquotedAt[expr.Range()]; line != "" {
		l.err(expr.Range(), unquotedStringSummary, unquotedStringDetail, "Write: "+line) // told once, see finish; some readers look whether anything was
		return cty.DynamicVal, false
	}
	vars, locals := map[string]cty.Value{}, map[string]cty.Value{}
	ok := l.checkCalls(expr)
	for _, t := range expr.Variables() {
		ok = l.resolve(t, sc, vars, locals) && ok
	}
	if !ok {
		return cty.DynamicVal, false
	}
	ctx := &hcl.EvalContext{Functions: l.functions, Variables: map[string]cty.Value{
		"var": cty.ObjectVal(vars), "local": cty.ObjectVal(locals),
	}}
	if sc.each != nil {
		ctx.Variables["each"] = cty.ObjectVal(map[string]cty.Value{"key": sc.each.key, "value": sc.each.value})
	}
	v, ds, fits := l.limited(expr, ctx)
	if !fits {
		l.tooLarge(expr)
		return cty.DynamicVal, false
	}
	l.addEval(ds, expr, ctx)
	return v, !ds.HasErrors()
}

// limited is the value of an expression. It does not fit where it is too large, or too much was made on the way.
func (l *loader) limited(expr hclsyntax.Expression, ctx *hcl.EvalContext) (v cty.Value, ds hcl.Diagnostics, fits bool) {
	fits = l.meter.within(expr, func() bool {
		v, ds = expr.Value(ctx)
		return ds.HasErrors() || fitsLimit(v)
	})
	return v, ds, fits
}

func (l *loader) tooLarge(expr hclsyntax.Expression) {
	if l.meter.isExhausted {
		const summary = "Values are too large together"
		if !slices.ContainsFunc(l.diags, func(d diag.Diagnostic) bool { return d.Summary == summary }) {
			l.err(expr.Range(), summary, "With this expression, the configuration's values exceed the limit.", tooLargeRemedy)
		}
		return
	}
	l.err(expr.Range(), "Value is too large", "The result of this expression is too large for a configuration.", tooLargeRemedy)
}

// resolve finds what one reference refers to.
func (l *loader) resolve(t hcl.Traversal, sc scope, vars, locals map[string]cty.Value) bool {
	root, at := t.RootName(), t.SourceRange()
	if root != "var" && root != "local" && root != "each" {
		l.err(at, "Unknown name", fmt.Sprintf("%s is not defined. Expressions can use var.NAME, local.NAME and, in a node with for_each, each.key and each.value.", root),
			l.rootRemedy(root, at))
		return false
	}
	if sc.noRefs {
		l.err(at, "Reference is not allowed here", "A default can't refer to other values.", "Write the value, or make it a local.")
		return false
	}
	name, ok := refName(t)
	if !ok {
		l.err(at, "Incomplete reference", fmt.Sprintf("%s by itself is not a value.", root), fmt.Sprintf("Write %s.NAME.", root))
		return false
	}
	switch root {
	case "var":
		return l.resolveVar(name, at, vars)
	case "local":
		return l.resolveLocal(name, at, locals)
	}
	return l.resolveEach(name, at, sc)
}

func (l *loader) rootRemedy(root string, at hcl.Range) string {
	switch n := words.NearestSimilarName(root, []string{"var", "local", "each"}); {
	case l.variables[root] != nil:
		return fmt.Sprintf("Write var.%s for the variable, or %q for a string.", root, root)
	case l.localDefs[root] != nil:
		return fmt.Sprintf("Write local.%s for the local, or %q for a string.", root, root)
	case n != "":
		return fmt.Sprintf("Did you mean %s? A string needs quotes: %q.", n, root)
	}
	if word := l.hostOrPathTextAround(at); word != "" {
		root = word
	}
	return fmt.Sprintf("A string needs quotes: %q.", root)
}

// refName is NAME of var.NAME or var["NAME"].
func refName(t hcl.Traversal) (string, bool) {
	if len(t) < 2 {
		return "", false
	}
	switch step := t[1].(type) {
	case hcl.TraverseAttr:
		return step.Name, true
	case hcl.TraverseIndex:
		if step.Key.Type() == cty.String && step.Key.IsKnown() && !step.Key.IsNull() {
			return step.Key.AsString(), true
		}
	}
	return "", false
}

func (l *loader) resolveVar(name string, at hcl.Range, vars map[string]cty.Value) bool {
	v := l.variables[name]
	if v == nil {
		if !l.broken {
			l.err(at, "Unknown variable", fmt.Sprintf("No variable %q is declared.", name), l.suggestOr(name, keysOf(l.variables), fmt.Sprintf("Declare it: variable %q { type = string }.", name)))
		}
		return false
	}
	vars[name] = v.value
	return !v.failed
}

func (l *loader) resolveLocal(name string, at hcl.Range, locals map[string]cty.Value) bool {
	if l.localDefs[name] == nil {
		if !l.broken {
			l.err(at, "Unknown local", fmt.Sprintf("No local %q is defined.", name), l.suggestOr(name, keysOf(l.localDefs), "Define it in a locals block."))
		}
		return false
	}
	v, ok := l.local(name)
	locals[name] = v
	return ok
}

func (l *loader) resolveEach(name string, at hcl.Range, sc scope) bool {
	switch {
	case sc.each == nil:
		l.err(at, "each is not available here", "each.key and each.value exist in a node block with for_each only.", "Add for_each to the node, or write the value itself.")
		return false
	case name != "key" && name != "value":
		l.err(at, "Unknown name", fmt.Sprintf("each has no %q.", name), suggest(name, []string{"key", "value"}))
		return false
	}
	return true
}

// suggestOr is suggest where something is near, else otherwise.
func (l *loader) suggestOr(name string, known []string, otherwise string) string {
	if words.NearestSimilarName(name, known) != "" {
		return suggest(name, known)
	}
	return otherwise
}

// checkCalls tells of functions that do not exist.
func (l *loader) checkCalls(expr hclsyntax.Expression) bool {
	ok := true
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		call, is := n.(*hclsyntax.FunctionCallExpr)
		if !is {
			return nil
		}
		if why, is := leftOut[call.Name]; is {
			ok = false
			l.err(call.NameRange, "Unsupported function", fmt.Sprintf("There is no function %q: %s.", call.Name, why[0]), why[1])
			return nil
		}
		if _, known := l.functions[call.Name]; !known {
			ok = false
			l.err(call.NameRange, "Unknown function", fmt.Sprintf("There is no function %q.", call.Name),
				l.suggestOr(call.Name, keysOf(l.functions), "The reference page lists the functions."))
		}
		return nil
	})
	return ok
}

// field is an attribute's value: absent, present and wrong (which has been
// told), or ok. A sensitive one may be ok and not known.
type field[T any] struct {
	val         T
	at          hcl.Range
	present, ok bool
	known       bool
	sensitive   bool
	unset       []string // the environment variables for which a sensitive value is not known
}

// value evaluates an attribute as a type of cty; null is as if it were absent.
func (l *loader) value(c *content, name string, want cty.Type, sc scope) field[cty.Value] {
	a, spec := c.attrs[name], c.spec.attr(name)
	if a == nil {
		return field[cty.Value]{at: c.def}
	}
	f := field[cty.Value]{at: a.Expr.Range(), present: true}
	v, ok := l.eval(a.Expr, sc)
	if !ok {
		return f
	}
	f.sensitive = v.HasMarkDeep(sensitiveMark{})
	if f.sensitive && !spec.secret {
		l.sensitiveHere(f.at, name)
		return f
	}
	v, marks := v.UnmarkDeep()
	if v.IsNull() {
		if spec.required {
			l.missing(c, *spec, f.at)
			return f
		}
		return field[cty.Value]{at: f.at}
	}
	v, err := convert.Convert(v, want)
	if err != nil {
		why := err.Error()
		if f.sensitive {
			why = "the value has another type"
		}
		l.err(f.at, "Value of the wrong type", fmt.Sprintf("%s in %s: %s.", name, c.title(), why), fmt.Sprintf("Expected type: %s.", spec.typ))
		return f
	}
	f.known, f.unset = v.IsWhollyKnown(), unsetEnvVariableNames(marks)
	if !f.known && !f.sensitive {
		l.unknownHere(f.at, name, f.unset)
		return f
	}
	if !spec.secret && !spec.public && holdsKey(v) {
		l.warn(f.at, "Secret in an attribute that is not sensitive", fmt.Sprintf("%s in %s contains a private key or a token. requeen does not show it, but it may be stored in plan files and in the swarm.", name, c.title()),
			keyRemedy(name))
		l.diags[len(l.diags)-1].Snippet = redacted
	}
	f.val, f.ok = v, true
	return f
}

// keyRemedy says of an attribute what to do about a key in it.
func keyRemedy(name string) string {
	if name == "labels" {
		return "Make a new key, and remove this one from the node's labels. If you omit the labels attribute, requeen leaves a node's labels as they are."
	}
	return "Make a new key, and have the program that needs it read it from a file."
}

// holdsKey tells whether a text in a value, or a key of a map, has the form of a private key or a token.
func holdsKey(v cty.Value) bool {
	found := false
	_ = cty.Walk(v, func(path cty.Path, v cty.Value) (bool, error) {
		if len(path) > 0 {
			if step, is := path[len(path)-1].(cty.IndexStep); is && step.Key.Type() == cty.String {
				found = found || diag.HasSecret(step.Key.AsString())
			}
		}
		if v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
			found = found || diag.HasSecret(v.AsString())
		}
		return !found, nil
	})
	return found
}

func (l *loader) str(c *content, name string, sc scope) field[string] {
	v := l.value(c, name, cty.String, sc)
	f := field[string]{at: v.at, present: v.present, ok: v.ok, known: v.known, sensitive: v.sensitive, unset: v.unset}
	if v.ok && v.known {
		f.val = v.val.AsString()
	}
	return f
}

func (l *loader) bool(c *content, name string, sc scope) field[bool] {
	v := l.value(c, name, cty.Bool, sc)
	f := field[bool]{at: v.at, present: v.present, ok: v.ok, known: v.known}
	if v.ok && v.known {
		f.val = v.val.True()
	}
	return f
}

// strs reads a list of texts; null items are refused.
func (l *loader) strs(c *content, name string, sc scope) field[[]string] {
	v := l.value(c, name, cty.List(cty.String), sc)
	f := field[[]string]{at: v.at, present: v.present, ok: v.ok, known: v.known}
	if !v.ok {
		return f
	}
	for it := v.val.ElementIterator(); it.Next(); {
		_, item := it.Element()
		if item.IsNull() {
			l.err(f.at, "Value of the wrong type", fmt.Sprintf("%s in %s has an item that is null.", name, c.title()), "Remove it.")
			f.ok = false
			return f
		}
		f.val = append(f.val, item.AsString())
	}
	return f
}

func (l *loader) sensitiveHere(at hcl.Range, name string) {
	l.err(at, "Sensitive value is not allowed here",
		fmt.Sprintf("%s is printed in plans and stored in plan files, and this value comes from env(), file(), sensitive() or a sensitive variable.", name),
		"If the value is not secret, pass it in a variable (RQ_VAR_name, -var or *.rqvars), or wrap it in nonsensitive(…).")
}

// unknownHere tells why a value is not known where it has to be.
func (l *loader) unknownHere(at hcl.Range, name string, unset []string) {
	if len(unset) == 0 && l.brokenFile[at.Filename] {
		return // what is wrong with it has been told
	}
	if len(unset) == 0 {
		l.err(at, "Unknown value", fmt.Sprintf("%s depends on a value that is not known.", name), "Set the environment variables that this expression uses.")
		return
	}
	l.err(at, UnsetVariableSummary, fmt.Sprintf("%s depends on environment variables that are not set: %s.", name, strings.Join(unset, ", ")),
		fmt.Sprintf("Set %s in the environment.", words.Few(unset, 12)))
}

func keysOf[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}
