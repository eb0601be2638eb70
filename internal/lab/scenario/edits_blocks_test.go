//go:build lab

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/schema"
)

func (e *editedSwarm) parsed(text []byte) *hclwrite.File {
	e.t.Helper()
	file, ds := hclwrite.ParseConfig(text, "lab.rq.hcl", hcl.InitialPos)
	if ds.HasErrors() {
		e.t.Fatalf("%v\n%s", ds, text)
	}
	return file
}

// rewrites changes the configuration.
func (e *editedSwarm) rewrites(change func(*hclwrite.Body)) {
	e.t.Helper()
	text, err := os.ReadFile(filepath.Join(e.dir, "lab.rq.hcl"))
	must(e.t, err)
	file := e.parsed(text)
	change(file.Body())
	e.configure(string(file.Bytes()))
}

// sets gives an attribute of a node block a value.
func (e *editedSwarm) sets(node, attribute string, value cty.Value) {
	e.t.Logf("in the block of %s: %s = %s", node, attribute, hclwrite.TokensForValue(value).Bytes())
	e.rewrites(func(body *hclwrite.Body) {
		body.FirstMatchingBlock("node", []string{node}).Body().SetAttributeValue(attribute, value)
	})
}

func (e *editedSwarm) unsets(node, attribute string) {
	e.t.Logf("the block of %s loses %s", node, attribute)
	e.rewrites(func(body *hclwrite.Body) {
		body.FirstMatchingBlock("node", []string{node}).Body().RemoveAttribute(attribute)
	})
}

// enables sets an attribute of the cluster block to true.
func (e *editedSwarm) enables(attribute string) {
	e.rewrites(func(body *hclwrite.Body) {
		body.FirstMatchingBlock("cluster", []string{e.lab.Name()}).Body().SetAttributeValue(attribute, cty.True)
	})
}

// setsTakes writes what a node takes, and no attribute for nothing.
func (e *editedSwarm) setsTakes(node string, names []string) {
	if len(names) == 0 {
		e.unsets(node, "takes")
		return
	}
	e.sets(node, "takes", cty.ListVal(lists.Map(names, cty.StringVal)))
}

func (e *editedSwarm) removesBlock(node string) {
	e.t.Logf("the block of %s is removed", node)
	e.rewrites(func(body *hclwrite.Body) {
		block := body.FirstMatchingBlock("node", []string{node})
		e.removed[node] = string(block.BuildTokens(nil).Bytes())
		body.RemoveBlock(block)
	})
}

// writesBlocks writes node blocks in place of those with the same names.
func (e *editedSwarm) writesBlocks(text string) {
	e.t.Logf("written into the configuration:\n%s", text)
	e.rewrites(func(body *hclwrite.Body) {
		for _, block := range e.parsed([]byte(text + "\n")).Body().Blocks() {
			body.RemoveBlock(body.FirstMatchingBlock("node", block.Labels()))
			body.AppendBlock(block)
		}
	})
}

// blocks returns the node blocks with a role, or all for "".
func (e *editedSwarm) blocks(role string) []schema.Node {
	e.t.Helper()
	cfg, ds := schema.Load(e.dir, schema.Options{Environ: e.env})
	if ds.HasErrors() {
		e.t.Fatal(ds)
	}
	nodes := slices.DeleteFunc(cfg.Nodes, func(n schema.Node) bool { return role != "" && n.Role != role })
	slices.SortFunc(nodes, func(a, b schema.Node) int { return strings.Compare(a.Name, b.Name) })
	return nodes
}

// block returns a node block as it is now.
func (e *editedSwarm) block(name string) schema.Node {
	return lists.Find(e.blocks(""), func(n schema.Node) bool { return n.Name == name })
}

// hostOf returns the lab's name for the host of a node block, whatever its hostname is.
func (e *editedSwarm) hostOf(n schema.Node) string {
	hosts, err := e.lab.Nodes()
	must(e.t, err)
	return hosts[slices.IndexFunc(hosts, func(h lab.Node) bool { return h.Address == n.Address })].Name
}

// labelsValue returns labels as an attribute's value.
func labelsValue(labels map[string]string) cty.Value {
	values := map[string]cty.Value{}
	for key, value := range labels {
		values[key] = cty.StringVal(value)
	}
	return cty.ObjectVal(values)
}
