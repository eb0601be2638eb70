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

// Relocation describes the new locations of a configuration's repository, identity file and hosts, such as after the
// loss of the original machines. Empty fields leave the configuration unchanged.
type Relocation struct {
	URL      string // the repository's new URL
	Identity string // the absolute path of the repository's identity file; only used together with URL
	Hosts    []NewHost
}

// NewHost describes the replacement host for a declared node.
type NewHost struct {
	Node    string // the node's name in the configuration
	Address string // the new host's address
	SSH     Target // how to reach the new host; unused if Local is set
	Local   bool   // whether the new host is the machine where requeen runs
	Sudo    bool   // whether commands on the new host need sudo
	// Successor is the name of another declared node that takes this node's place. If it is set, the node gets no new
	// host, and only Node is used.
	Successor string
}

// editedBlock is an HCL block that is being rewritten, with its type and its label.
type editedBlock struct {
	*hclwrite.Body
	kind, name string
}

// Rewrite edits the configuration files in place to apply the relocation, and returns a sentence for each change. It
// evaluates nothing, so it needs none of the configuration's variables. Comments are preserved, and a file without a
// change keeps its exact bytes.
func (r Relocation) Rewrite(files []File) ([]string, error) {
	var blocks []editedBlock
	parsed, before := map[int]*hclwrite.File{}, map[int]string{}
	for i, f := range files {
		if !strings.HasSuffix(f.Name, configSuffix) || strings.Contains(f.Name, "/") {
			continue
		}
		file, ds := hclwrite.ParseConfig(f.Bytes, f.Name, hcl.InitialPos)
		if ds.HasErrors() {
			continue // Load reports the syntax error
		}
		parsed[i] = file
		before[i] = string(file.Bytes())
		for _, b := range file.Body().Blocks() {
			if len(b.Labels()) == 1 {
				blocks = append(blocks, editedBlock{b.Body(), b.Type(), b.Labels()[0]})
			}
		}
	}
	changes := r.rewriteRepository(lists.Filter(blocks, func(b editedBlock) bool { return b.kind == "repository" }))
	nodes := lists.Filter(blocks, func(b editedBlock) bool {
		return b.kind == "node" && b.GetAttribute("for_each") == nil
	})
	isClusterRewritten := false
	for _, h := range r.Hosts {
		at := slices.IndexFunc(nodes, func(b editedBlock) bool { return b.name == h.Node })
		if at < 0 {
			return nil, missingNodeBlockError(h.Node, nodes)
		}
		if h.Successor != "" {
			next := slices.IndexFunc(nodes, func(b editedBlock) bool { return b.name == h.Successor })
			if next < 0 {
				return nil, missingNodeBlockError(h.Successor, nodes)
			}
			if err := mergeLostNodeIntoSuccessor(nodes[at], nodes[next], slices.Collect(maps.Values(parsed))); err != nil {
				return nil, err
			}
			changes = append(changes,
				fmt.Sprintf("Node %s is gone. %s takes its place, and gets its data.", h.Node, h.Successor))
			continue
		}
		former := nodes[at].constantStringAttribute("address")
		h.rewriteNodeBlock(nodes[at])
		changes = append(changes, fmt.Sprintf("Node %s is now at %s.", h.Node, h.Address))
		if !isClusterRewritten { // only once, because a later node's former address may be this node's new one
			clusterChanges := h.rewriteClusterAddresses(blocks, former)
			changes = append(changes, clusterChanges...)
			isClusterRewritten = len(clusterChanges) > 0
		}
	}
	for i, file := range parsed {
		if text := file.Bytes(); string(text) != before[i] {
			files[i].Bytes = text
		}
	}
	return changes, nil
}

// missingNodeBlockError returns the error for a node name that none of the rewritable node blocks has.
func missingNodeBlockError(name string, nodes []editedBlock) error {
	detail := "Nothing was written."
	names := lists.Map(nodes, func(b editedBlock) string { return b.name })
	if len(nodes) > 0 {
		detail = "It has blocks for " + words.List(names) + ". " + detail
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Summary:  fmt.Sprintf("The configuration has no block for a single node %q", name),
		Detail:   detail,
		Remedy: words.DidYouMean(name, names, "use a node's name from the configuration. "+
			"For a node of a for_each, leave out -host, and correct its address in the files"),
	}
}

// rewriteRepository sets the new URL and identity in the matching repository block, and the identity also in other
// blocks that used the same one. It returns a sentence for each change.
func (r Relocation) rewriteRepository(all []editedBlock) (changes []string) {
	if r.URL == "" {
		return nil
	}
	target, found := guessRepositoryBlockForURL(r.URL, all)
	if !found {
		return []string{"requeen can't tell which repository block has this URL. Check url and identity in each."}
	}
	if target.constantStringAttribute("url") != r.URL {
		target.SetAttributeValue("url", cty.StringVal(r.URL))
		changes = append(changes,
			fmt.Sprintf("Repository %q is now at %s. New backups are stored there too.", target.name, r.URL))
	}
	if r.Identity == "" {
		return changes
	}
	former := target.attributeSourceText("identity")
	for _, b := range all {
		hasSameIdentity := b.name == target.name || former != "" && b.attributeSourceText("identity") == former
		if hasSameIdentity && b.constantStringAttribute("identity") != r.Identity {
			b.SetAttributeValue("identity", cty.StringVal(r.Identity))
			changes = append(changes, fmt.Sprintf("The identity of repository %q is now %s.", b.name, r.Identity))
		}
	}
	return changes
}

// guessRepositoryBlockForURL returns the repository block that a URL most likely belongs to: the only block, the only one with
// that URL, or the only one that may have its scheme. It returns false if that is ambiguous.
func guessRepositoryBlockForURL(url string, all []editedBlock) (editedBlock, bool) {
	scheme, _, _ := strings.Cut(url, ":")
	for _, fits := range []func(declared string) bool{
		func(string) bool { return true },
		func(declared string) bool { return strings.TrimRight(declared, "/") == strings.TrimRight(url, "/") },
		func(declared string) bool { return declared == "" || strings.HasPrefix(declared, scheme+":") },
	} {
		if list := lists.Filter(all, func(b editedBlock) bool { return fits(b.constantStringAttribute("url")) }); len(list) == 1 {
			return list[0], true
		}
	}
	return editedBlock{}, false
}

// rewriteNodeBlock replaces the address and the connection block of a node. The new connection keeps the old one's
// timeout.
func (h NewHost) rewriteNodeBlock(node editedBlock) {
	node.SetAttributeValue("address", cty.StringVal(h.Address))
	// The block is created anew, because the old one may be a one-line block, which can hold only one attribute.
	block := hclwrite.NewBlock("connection", nil)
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

// rewriteClusterAddresses replaces the node's former address in the cluster block's listen_addr and data_path_addr, and
// returns a sentence for each change.
func (h NewHost) rewriteClusterAddresses(blocks []editedBlock, former string) (changes []string) {
	if former == "" || former == h.Address {
		return nil
	}
	for _, b := range lists.Filter(blocks, func(b editedBlock) bool { return b.kind == "cluster" }) {
		for _, name := range []string{"listen_addr", "data_path_addr"} {
			address, value := b.constantStringAttribute(name), h.Address
			if host, port, err := net.SplitHostPort(address); err == nil {
				address, value = host, net.JoinHostPort(h.Address, port)
			}
			if address == former {
				b.SetAttributeValue(name, cty.StringVal(value))
				changes = append(changes, fmt.Sprintf("The cluster's %s is now %s.", name, value))
			}
		}
	}
	return changes
}

// attributeSourceText returns the source text of the named attribute's expression, or "" if the block lacks the attribute.
func (b editedBlock) attributeSourceText(name string) string {
	a := b.GetAttribute(name)
	if a == nil {
		return ""
	}
	return strings.TrimSpace(string(a.Expr().BuildTokens(nil).Bytes()))
}

// constantStringAttribute returns the named attribute's value if it is a constant string, or "" if it is computed or missing.
func (b editedBlock) constantStringAttribute(name string) string {
	e, ds := hclsyntax.ParseExpression([]byte(b.attributeSourceText(name)), name, hcl.InitialPos)
	if ds.HasErrors() {
		return ""
	}
	v, ds := e.Value(nil)
	if ds.HasErrors() || v.IsNull() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
