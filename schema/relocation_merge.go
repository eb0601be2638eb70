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

// nodeReferenceAttributes are the names of the attributes whose value is the name of one node.
var nodeReferenceAttributes = []string{"from", "node", "on", "restore_onto"}

// mergeLostNodeIntoSuccessor removes a lost node's block, adds that node to its successor's attribute replaces, and redirects all
// references to the successor.
func mergeLostNodeIntoSuccessor(lost, successor editedBlock, files []*hclwrite.File) error {
	own, isOwnKnown := successor.constantStringListAttribute("replaces")
	inherited, isInheritedKnown := lost.constantStringListAttribute("replaces")
	if !isOwnKnown || !isInheritedKnown {
		return diag.Diagnostic{
			Severity: diag.Error,
			Summary:  fmt.Sprintf("requeen can't record in the configuration that %s replaces %s", successor.name, lost.name),
			Detail:   "One of the two node blocks sets replaces with an expression. Nothing was written.",
			Remedy:   "leave out this -host, and correct the node blocks in the files",
		}
	}
	successor.SetAttributeValue("replaces", stringList(lists.SortedUnique(slices.Concat(own, inherited, []string{lost.name}))))
	for _, file := range files {
		file.Body().RemoveBlock(file.Body().FirstMatchingBlock("node", []string{lost.name}))
		renameNodeReferences(file.Body(), lost.name, successor.name)
	}
	return nil
}

// renameNodeReferences replaces the literal references to node from with to, in all blocks nested in body. It leaves
// computed references alone, and Load reports those later.
func renameNodeReferences(body *hclwrite.Body, from, to string) {
	for _, block := range body.Blocks() {
		b := editedBlock{Body: block.Body()}
		if block.Type() == "locals" {
			continue
		}
		for _, name := range nodeReferenceAttributes {
			if b.constantStringAttribute(name) == from {
				b.SetAttributeValue(name, cty.StringVal(to))
			}
		}
		renameNodeReferences(b.Body, from, to)
	}
}

// constantStringListAttribute returns the named attribute's value if it is a constant list of strings, or nil if the attribute is
// missing. ok is false for any other value.
func (b editedBlock) constantStringListAttribute(name string) (list []string, ok bool) {
	if b.attributeSourceText(name) == "" {
		return nil, true
	}
	e, ds := hclsyntax.ParseExpression([]byte(b.attributeSourceText(name)), name, hcl.InitialPos)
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
