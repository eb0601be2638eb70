package schema

import (
	"bytes"
	"path/filepath"
	"regexp"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// salvagedBlockHeaderPattern matches the first line of a block that SalvageNotify needs, and captures the block's type and
// label.
var salvagedBlockHeaderPattern = regexp.MustCompile(`(?m)^[ \t]*(cluster|backup|variable|locals|notify)[ \t]*` +
	`(?:"?([\w.-]+)"?)?[ \t]*(?:\{|$)`)

// SalvageNotify reads as much of an invalid configuration as is needed to send a failure notification. It returns the
// cluster's name, or "", and the URLs of the named backup's notify block, or nil. If that backup block is not found, it
// uses any notify block.
//
// Each block is parsed separately, so a syntax error elsewhere in its file does not hide it.
func SalvageNotify(dir string, opts Options, backup string) (cluster string, n *Notify) {
	defer func() { _ = recover() }() // as in Load, a panic on invalid input must not end the program
	l := newLoader(opts)
	l.dir, _ = filepath.Abs(dir)
	l.readDir()
	files := l.configs
	l.configs = nil
	var own, other *hclsyntax.Block
	isDeclared := false
	for _, f := range files {
		text, currentBackup := l.src[f.name], ""
		for _, at := range salvagedBlockHeaderPattern.FindAllSubmatchIndex(text, -1) {
			kind, label := string(text[at[2]:at[3]]), ""
			if at[4] >= 0 {
				label = string(text[at[4]:at[5]])
			}
			switch kind {
			case "cluster":
				cluster = label
			case "backup":
				currentBackup = label
				isDeclared = isDeclared || label == backup
			case "notify":
				if b := l.parseFirstBlock(f.name, text[at[0]:]); currentBackup == backup {
					own = b
				} else if b != nil {
					other = b
				}
			default:
				if b := l.parseFirstBlock(f.name, text[at[0]:]); b != nil {
					l.blocks[kind] = append(l.blocks[kind], b)
				}
			}
		}
	}
	if !isDeclared {
		own = other
	}
	if own == nil {
		return cluster, nil
	}
	l.evaluate()
	urls := l.value(l.read(notifySpec, own), "urls", cty.List(cty.String), scope{})
	if !urls.ok {
		return cluster, nil
	}
	return cluster, &Notify{URLs: l.toSecretURLs(urls.val)}
}

// maxSalvagedBlockBytes is the maximum number of bytes that are searched for the end of one block.
const maxSalvagedBlockBytes = 8 << 10

// parseFirstBlock parses the block at the start of text, and ignores whatever follows it. It returns nil if that block
// has a syntax error. name is the file's name.
func (l *loader) parseFirstBlock(name string, text []byte) *hclsyntax.Block {
	text = text[:min(len(text), maxSalvagedBlockBytes)]
	for end := 0; ; {
		next := bytes.IndexByte(text[end:], '}')
		if next < 0 {
			return nil
		}
		end += next + 1
		if _, isDeep := tooDeep(name, text[:end]); isDeep {
			return nil
		}
		f, ds := hclsyntax.ParseConfig(text[:end], name, hcl.InitialPos)
		if ds.HasErrors() {
			continue
		}
		if body, ok := f.Body.(*hclsyntax.Body); ok && len(body.Blocks) > 0 {
			l.admit(name, body)
			return body.Blocks[0]
		}
	}
}
