package schema

import (
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// nodeAttributes are the attributes that name one node.
var nodeAttributes = []string{"from", "node", "on", "restore_onto"}

// merge removes the block of a lost node, and writes into its successor's that it stands for that node.
func merge(lost, successor editedBlock, files []*hclwrite.File) error {
	own, isOwnKnown := successor.literals("replaces")
	inherited, isInheritedKnown := lost.literals("replaces")
	if !isOwnKnown || !isInheritedKnown {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen can't write that %s replaces %s", successor.name, lost.name),
			Detail: "One of their blocks computes its replaces. Nothing was written.", Remedy: "leave out this -host, and correct the node blocks in the files"}
	}
	successor.SetAttributeValue("replaces", stringList(lists.Set(slices.Concat(own, inherited, []string{lost.name}))))
	for _, file := range files {
		file.Body().RemoveBlock(file.Body().FirstMatchingBlock("node", []string{lost.name}))
		renameNode(file.Body(), lost.name, successor.name)
	}
	return nil
}

// renameNode makes the blocks below body name another node. It leaves computed names to Load, which reports them.
func renameNode(body *hclwrite.Body, from, to string) {
	for _, block := range body.Blocks() {
		b := editedBlock{Body: block.Body()}
		if block.Type() == "locals" {
			continue
		}
		for _, name := range nodeAttributes {
			if b.literal(name) == from {
				b.SetAttributeValue(name, cty.StringVal(to))
			}
		}
		renameNode(b.Body, from, to)
	}
}

// literals returns an attribute's list of strings, and reports whether it is missing or written out.
func (b editedBlock) literals(name string) (list []string, ok bool) {
	if b.source(name) == "" {
		return nil, true
	}
	e, ds := hclsyntax.ParseExpression([]byte(b.source(name)), name, hcl.InitialPos)
	if ds.HasErrors() {
		return nil, false
	}
	v, ds := e.Value(nil)
	if ds.HasErrors() || v.IsNull() || !v.CanIterateElements() {
		return nil, false
	}
	for _, element := range v.AsValueSlice() {
		if element.IsNull() || element.Type() != cty.String {
			return nil, false
		}
		list = append(list, element.AsString())
	}
	return list, true
}

func stringList(list []string) cty.Value { return cty.ListVal(lists.Map(list, cty.StringVal)) }
