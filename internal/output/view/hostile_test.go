package view_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"html"
	"io"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan/document"
)

// hostile are names and texts that try to be something else: markup, mentions,
// references, commands of a forge, and what moves a terminal's cursor.
var hostile = []string{
	"<script>alert(1)</script>", "<img src=x onerror=alert(1)>", "`|`", "a`b``c", "](javascript:alert(1))", "[x](http://evil.example/)", "![x](//evil.example/x.png)",
	"@everyone", "@org/team", "ops@m1.example.com", "#1", "org/repo#12", "GH-12", "!3", "$4", "%5", "~bug", "&6", "http://evil.example/x", "www.evil.example", "HTTPS://EVIL.EXAMPLE",
	"line\nbreak", "line\r\n\r\n# heading", "/close", "\n/merge", "| a | b |", "--> <!-- ", "</details>", "</svg><script>", "\"]\n  click s1 \"javascript:alert(1)\"", "end\n  a-->b",
	"%%{init: {}}%%", "\\\"]; evil [label=\"", "**bold** _it_ ~~no~~", ":tada:", "{{7*7}}", "$(rm -rf /)", "\x1b[2J\x1b]0;title\x07", "\u202egnp.exe", "a\u200bb", "\xff\xfe", "&lt;b&gt;", "&#64;all",
	"```\n\n# x", "***", "- [ ] task", "1. one", "> quote", "$$x$$", "<!--", "]]>", "'\"><b>", "\\|", "\\`", "a\\|b`c|d",
}

// poisoned is a plan in which every text from outside is the same.
func poisoned(text string) *document.Plan {
	p := forced()
	p.Cluster, p.ToolVersion, p.Summary, p.SwarmID, p.Epoch, p.ConfigSHA256 = text, text, text, text, text, text
	p.Condition.Reason = text + " " + text
	p.Recovery.Node, p.Recovery.Address, p.Recovery.ParentEpoch = text, text, text
	for i := range p.Recovery.Survivors {
		p.Recovery.Survivors[i].Node, p.Recovery.Survivors[i].Loses = text, text
	}
	p.Recovery.Unfenced = append(p.Recovery.Unfenced, document.Unfenced{Node: text, Address: text})
	p.Recovery.Containers = []document.Ending{{Node: text, Name: text, Service: text, Fate: document.Fate(text)}}
	for i := range p.Steps {
		s := &p.Steps[i]
		s.Node, s.Reason, s.Backup, s.Service, s.Command, s.With = text, text+" "+text, text, text, text, []string{text, text, text, text + "4"}
	}
	p.Steps[1].Kind, p.Steps[1].Risk = document.Kind(text), document.Risk(text)
	p.Hazards = append(p.Hazards, document.Hazard{Code: text, Step: 1, Node: text, Text: text, Remedy: text})
	p.Unmet = []cluster.Unmet{{Code: text, Goal: text, Node: text, Reason: text, Remedy: text}}
	p.Services = []document.ServiceForecast{{Name: text, Problems: []string{text}}, {Name: text, Ran: true, Image: text, Data: []string{text}, Nodes: []string{text}}}
	p.LaterSchedules = []document.LaterSchedule{{Backup: text, Node: text, Text: text}}
	change := document.ProtectionChange{Backup: text, Setting: text, Old: []string{text}, New: []string{text, text}, Effect: text}
	withForecasts(p)
	p.Protection = []document.ProtectionChange{change, change}
	p.Protection[0].Less = true
	p.FirstBackups, p.NotChecked = []string{text}, []string{text}
	p.Steps[0].Kind, p.Steps[0].Data = document.ArchiveData, &document.DataWork{Sources: []document.DataSource{{Kind: text, Name: text, Node: text, Found: true, Services: []string{text}, Containers: []string{text}}}}
	p.Fingerprint.Hosts = []document.HostPrint{{Name: text, MachineID: text, HostKey: text}}
	p.Fingerprint.NewestBackups = []document.BackupPrint{{Backup: text, Repository: text, ID: text}}
	p.Picture = &document.Picture{
		Nodes: []document.PictureNode{{Name: text, Part: document.PartManager, Look: document.Look(text), Zone: text, Leader: true}, {Name: "m1", Part: document.Part(text), Look: document.LookUp},
			{Name: "out", Part: document.PartOutside, Look: document.LookHeld, Zone: text}},
		Workers: []document.PictureWorkers{{Zone: text, Look: document.Look(text), Count: 3}},
		Changes: []document.PictureChange{{Step: 2, Nodes: []document.PictureNode{{Name: text, Part: document.PartManager, Look: document.LookHeld}}}},
	}
	return p
}

func TestHostileTexts(t *testing.T) {
	for _, text := range hostile {
		isHarmless(t, text)
	}
}

// The same for texts made of what markup is made of.
func TestAnyTextIsHarmless(t *testing.T) {
	letters := []string{"<", ">", "&", "\"", "'", "`", "``", "|", "\\", "[", "]", "(", ")", "!", "@", "#", "$", "%", "~", "/", ":", "http://", "www.", "-", "*", "_", "{", "}", ";", "=", "\n", "\r", "\t", " ",
		"a", "b1", "12", "script", "--", "<!--", "-->", "\x1b[31m", "\u202e", "\u2028", "\x00", "\xff", "é", "…"}
	seed.Check(t, func(rt *rapid.T) {
		isHarmless(rt, strings.Join(rapid.SliceOfN(rapid.SampledFrom(letters), 1, 12).Draw(rt, "text"), ""))
	})
}

func isHarmless(t rapid.TB, text string) {
	t.Helper()
	r := view.Review{Plan: poisoned(text), Digest: "sha256:0", File: text, Dir: text, Approvals: []string{"RQ121", text}}
	safeMarkdown(t, text, r.Markdown())
	var b bytes.Buffer
	if err := r.HTML(&b); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	wellFormed(t, text, b.String())
	safeMermaid(t, text, view.MermaidGraph(r.Plan))
	safeDot(t, text, view.DotGraph(r.Plan))
	for _, colour := range []bool{false, true} {
		b.Reset()
		view.Screen{Out: &b, Width: 80, Color: colour}.Plan(r.Plan, "sha256:0")
		view.Screen{Out: &b, Width: 80, Color: colour, Verbose: true}.Plan(r.Plan, "sha256:0")
		safeScreen(t, text, b.String())
	}
}

var (
	spans     = regexp.MustCompile("`[^`\n]*`")
	codeTags  = regexp.MustCompile(`<code>(?:[A-Za-z0-9 .,;()=…\x{80}-\x{10ffff}]|&#[0-9]+;|<wbr>)*</code>`)
	character = regexp.MustCompile(`&#[0-9]+;`)
	ownTags   = regexp.MustCompile(`</?details>|</?summary>`)
	risky     = regexp.MustCompile("[<>\\[\\]{}@#$~!&`\\\\^_]|://|(?i:www\\.|http)|^/")
)

// safeMarkdown takes the parts that are ours away from each line and looks at what
// is left: nothing of it may be markup, a mention, a reference or a link.
func safeMarkdown(t rapid.TB, text, page string) {
	t.Helper()
	fence := ""
	for i, line := range strings.Split(page, "\n") {
		if fence == "" && strings.HasPrefix(line, "```") {
			fence = line[:len(line)-len(strings.TrimLeft(line, "`"))]
			continue
		}
		if fence != "" {
			if strings.HasPrefix(strings.TrimSpace(line), fence) {
				fence = ""
			}
			continue
		}
		if i == 0 {
			if !regexp.MustCompile(`^<!-- requeen plan [A-Za-z0-9_.]* -->$`).MatchString(line) {
				t.Fatalf("%q: the mark is %s", text, line)
			}
			continue
		}
		rest := character.ReplaceAllString(ownTags.ReplaceAllString(codeTags.ReplaceAllString(spans.ReplaceAllString(line, "x"), "x"), ""), "x")
		rest = strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(rest, "> [!WARNING]"), "> [!CAUTION]"), "> "), "### ")
		rest = strings.TrimPrefix(strings.TrimPrefix(rest, "## "), "#### ")
		if risky.MatchString(rest) {
			t.Fatalf("%q: a line of markdown has %q: %s", text, risky.FindString(rest), line)
		}
		if strings.Contains(line, "|") {
			t.Fatalf("%q: a bar could begin a table: %s", text, line)
		}
	}
	if fence != "" {
		t.Fatalf("%q: a fence is not closed", text)
	}
	for _, part := range strings.Split(page, "```mermaid\n")[1:] {
		drawn, _, _ := strings.Cut(part, "```")
		safeMermaid(t, text, drawn)
	}
}

const label = `(?:[\p{L}\p{N} .,:…]|#[0-9]+;|<br/>)*`

var mermaidLine = regexp.MustCompile(`^(?:flowchart TB|  subgraph [gt][0-9]+\["` + label + `"\]|  end|    direction TB|    (?:s[0-9]+|t[0-9]+n[0-9]+|t[0-9]+more)\["` + label +
	`"\]:::[a-z]+|  [st][0-9]+ (?:-->|-\.->) [st][0-9]+|  classDef [a-z]+ [a-z0-9:#,; -]+|)$`)

// safeMermaid holds every line of a diagram to what this program writes.
func safeMermaid(t rapid.TB, text, diagram string) {
	t.Helper()
	for _, line := range strings.Split(diagram, "\n") {
		if !mermaidLine.MatchString(line) {
			t.Fatalf("%q: a line of mermaid is %q", text, line)
		}
	}
}

var dotLine = func() *regexp.Regexp {
	const quoted = `"(?:[^"\\]|\\["\\n])*"`
	return regexp.MustCompile(`^(?:digraph requeen \{|  subgraph cluster_[0-9]+ \{|  ? ?\}|\}| +[a-z]+ = [A-Za-z]+| +[a-z]+ = ` + quoted +
		`|  (?:node|edge) \[.*\]|    s[0-9]+ \[label = ` + quoted + `, tooltip = ` + quoted + `(?:, color = "#[0-9a-f]+", penwidth = [0-9])?\]|  s[0-9]+ -> s[0-9]+(?: \[style = dashed, tooltip = ` + quoted + `\])?|)$`)
}()

func safeDot(t rapid.TB, text, graph string) {
	t.Helper()
	for _, line := range strings.Split(graph, "\n") {
		if !dotLine.MatchString(line) {
			t.Fatalf("%q: a line of dot is %q", text, line)
		}
	}
}

var painted = regexp.MustCompile(`\x1b\[(?:0|1|2|31|32|33|36)m`)

func safeScreen(t rapid.TB, text, screen string) {
	t.Helper()
	if i := strings.IndexFunc(painted.ReplaceAllString(screen, ""), func(r rune) bool { return r != '\n' && (unicode.IsControl(r) || unicode.Is(unicode.Cf, r)) }); i >= 0 {
		t.Fatalf("%q: the screen gets a character that can't be seen: %q", text, screen)
	}
}

// Elements and attributes that the page has; nothing from outside may add one.
var (
	elements   = setOf("html head meta title style body h1 h2 p strong div main section figure figcaption svg desc g rect path text table tr th td span pre details summary")
	attributes = setOf("lang charset http-equiv content name class aria-label viewBox role x y width height rx d text-anchor scope colspan tabindex")
)

func setOf(list string) map[string]bool {
	set := map[string]bool{}
	for _, w := range strings.Fields(list) {
		set[w] = true
	}
	return set
}

// wellFormed reads the page as strict XML: every element is closed, every attribute
// quoted, nothing is there that the template does not have, and nothing is loaded or linked.
func wellFormed(t rapid.TB, text, page string) {
	t.Helper()
	dec := xml.NewDecoder(strings.NewReader(page))
	style, element := "", ""
	for {
		token, err := dec.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%q: the page is not well-formed: %v", text, err)
		}
		switch tok := token.(type) {
		case xml.StartElement:
			element = tok.Name.Local
			if !elements[element] {
				t.Fatalf("%q: the page has an element <%s>", text, element)
			}
			for _, a := range tok.Attr {
				if !attributes[a.Name.Local] {
					t.Fatalf("%q: <%s> has an attribute %s", text, element, a.Name.Local)
				}
			}
		case xml.EndElement:
			element = ""
		case xml.CharData:
			if element == "style" {
				style += string(tok)
			}
		case xml.Comment, xml.ProcInst:
			t.Fatalf("%q: the page has a comment or an instruction", text)
		}
	}
	sum := sha256.Sum256([]byte(style))
	if policy := "style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"; !strings.Contains(html.UnescapeString(page), policy) {
		t.Fatalf("%q: the policy does not allow the page's style", text)
	}
	if strings.Contains(style, "url(") || strings.Contains(style, "@import") {
		t.Fatalf("%q: the style loads something", text)
	}
}
