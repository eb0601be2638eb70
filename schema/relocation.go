package schema

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// Relocation says where a configuration's repository, identity and hosts are now. What is empty stays.
type Relocation struct {
	URL      string
	Identity string // an absolute path; only with URL
	Hosts    []NewHost
}

// NewHost is the host that a declared node gets.
type NewHost struct {
	Node, Address string
	SSH           Target // unless Local
	Local, Sudo   bool
	Successor     string // in place of all that: another node, which takes this one's place
}

// editedBlock is a labelled block at the top of a file.
type editedBlock struct {
	*hclwrite.Body
	kind, name string
}

// Rewrite puts the relocation into files, and returns a sentence for each change. It evaluates nothing, so
// it needs none of the configuration's variables. Comments stay, and a file without a change keeps its bytes.
func (r Relocation) Rewrite(files []File) ([]string, error) {
	var blocks []editedBlock
	parsed, before := map[int]*hclwrite.File{}, map[int]string{}
	for i, f := range files {
		if !strings.HasSuffix(f.Name, configSuffix) || strings.Contains(f.Name, "/") {
			continue
		}
		file, ds := hclwrite.ParseConfig(f.Bytes, f.Name, hcl.InitialPos)
		if ds.HasErrors() {
			continue // Load names the mistake
		}
		parsed[i], before[i] = file, string(file.Bytes())
		for _, b := range file.Body().Blocks() {
			if len(b.Labels()) == 1 {
				blocks = append(blocks, editedBlock{b.Body(), b.Type(), b.Labels()[0]})
			}
		}
	}
	changes := r.rewriteRepository(lists.Filter(blocks, func(b editedBlock) bool { return b.kind == "repository" }))
	nodes := lists.Filter(blocks, func(b editedBlock) bool { return b.kind == "node" && b.GetAttribute("for_each") == nil })
	isRewritten := false
	for _, h := range r.Hosts {
		at := slices.IndexFunc(nodes, func(b editedBlock) bool { return b.name == h.Node })
		if at < 0 {
			return nil, noNodeBlock(h.Node, nodes)
		}
		if h.Successor != "" {
			next := slices.IndexFunc(nodes, func(b editedBlock) bool { return b.name == h.Successor })
			if next < 0 {
				return nil, noNodeBlock(h.Successor, nodes)
			}
			if err := merge(nodes[at], nodes[next], slices.Collect(maps.Values(parsed))); err != nil {
				return nil, err
			}
			changes = append(changes, fmt.Sprintf("Node %s is gone. %s takes its place, and gets its data.", h.Node, h.Successor))
			continue
		}
		former := nodes[at].literal("address")
		h.rewrite(nodes[at])
		changes = append(changes, fmt.Sprintf("Node %s is at %s now.", h.Node, h.Address))
		if !isRewritten { // a second host may have had the first one's new address
			own := h.rewriteCluster(blocks, former)
			changes, isRewritten = append(changes, own...), len(own) > 0
		}
	}
	for i, file := range parsed {
		if text := file.Bytes(); string(text) != before[i] {
			files[i].Bytes = text
		}
	}
	return changes, nil
}

func noNodeBlock(name string, nodes []editedBlock) error {
	detail, names := "Nothing was written.", lists.Map(nodes, func(b editedBlock) string { return b.name })
	if len(nodes) > 0 {
		detail = "It has blocks for " + words.List(names) + ". " + detail
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("The configuration has no block for a single node %q", name), Detail: detail,
		Remedy: words.DidYouMean(name, names, "use a node's name from the configuration. For a node of a for_each, leave out -host, and correct its address in the files")}
}

// rewriteRepository gives the URL to its repository, and the identity also to those that name the same one.
func (r Relocation) rewriteRepository(all []editedBlock) (changes []string) {
	if r.URL == "" {
		return nil
	}
	at, found := repositoryAt(r.URL, all)
	if !found {
		return []string{"requeen can't tell which repository block has this URL. Check url and identity in each."}
	}
	if at.literal("url") != r.URL {
		at.SetAttributeValue("url", cty.StringVal(r.URL))
		changes = append(changes, fmt.Sprintf("Repository %s is at %s now. New backups go there, too.", at.name, r.URL))
	}
	former := at.source("identity")
	for _, b := range all {
		hasSameIdentity := b.name == at.name || former != "" && b.source("identity") == former
		if r.Identity != "" && hasSameIdentity && b.literal("identity") != r.Identity {
			b.SetAttributeValue("identity", cty.StringVal(r.Identity))
			changes = append(changes, fmt.Sprintf("The identity of repository %s is %s now.", b.name, r.Identity))
		}
	}
	return changes
}

// repositoryAt finds the block that a URL stands for: the only one, the only one with that URL, or the only one
// that can have its scheme.
func repositoryAt(url string, all []editedBlock) (editedBlock, bool) {
	scheme, _, _ := strings.Cut(url, ":")
	for _, fits := range []func(declared string) bool{
		func(string) bool { return true },
		func(declared string) bool { return strings.TrimRight(declared, "/") == strings.TrimRight(url, "/") },
		func(declared string) bool { return declared == "" || strings.HasPrefix(declared, scheme+":") },
	} {
		if list := lists.Filter(all, func(b editedBlock) bool { return fits(b.literal("url")) }); len(list) == 1 {
			return list[0], true
		}
	}
	return editedBlock{}, false
}

// rewrite replaces a node's address and connection. The connection keeps its timeout.
func (h NewHost) rewrite(node editedBlock) {
	node.SetAttributeValue("address", cty.StringVal(h.Address))
	block := hclwrite.NewBlock("connection", nil) // the old one may be on one line, which has room for one attribute
	connection := block.Body()
	if h.Local {
		connection.SetAttributeValue("local", cty.True)
	} else {
		connection.SetAttributeValue("ssh", cty.StringVal(h.SSH.String()))
	}
	if h.Sudo {
		connection.SetAttributeValue("become", cty.StringVal("sudo"))
	}
	if old := node.FirstMatchingBlock("connection", nil); old != nil {
		if timeout := old.Body().GetAttribute("timeout"); timeout != nil {
			connection.SetAttributeRaw("timeout", timeout.Expr().BuildTokens(nil))
		}
		node.RemoveBlock(old)
	} else {
		node.AppendNewline()
	}
	node.AppendBlock(block)
}

// rewriteCluster replaces the node's former address in the cluster block.
func (h NewHost) rewriteCluster(blocks []editedBlock, former string) (changes []string) {
	for _, b := range lists.Filter(blocks, func(b editedBlock) bool { return b.kind == "cluster" }) {
		for _, name := range []string{"listen_addr", "data_path_addr"} {
			address, value := b.literal(name), h.Address
			if host, port, err := net.SplitHostPort(address); err == nil {
				address, value = host, net.JoinHostPort(h.Address, port)
			}
			if address != "" && address == former && former != h.Address {
				b.SetAttributeValue(name, cty.StringVal(value))
				changes = append(changes, fmt.Sprintf("The cluster's %s is %s now.", name, value))
			}
		}
	}
	return changes
}

// source returns an attribute's expression as it is written, "" without one.
func (b editedBlock) source(name string) string {
	a := b.GetAttribute(name)
	if a == nil {
		return ""
	}
	return strings.TrimSpace(string(a.Expr().BuildTokens(nil).Bytes()))
}

// literal returns an attribute's text, "" where it is computed or missing.
func (b editedBlock) literal(name string) string {
	e, ds := hclsyntax.ParseExpression([]byte(b.source(name)), name, hcl.InitialPos)
	if ds.HasErrors() {
		return ""
	}
	v, ds := e.Value(nil)
	if ds.HasErrors() || v.IsNull() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
