package docs

import (
	"strings"
	"testing"
)

func TestEveryGuideHasATitleAndText(t *testing.T) {
	for _, g := range Guides {
		title, text, _ := strings.Cut(g.Text, "\n")
		if !strings.HasPrefix(title, "# ") || strings.TrimSpace(text) == "" {
			t.Errorf("the guide %s has no title or no text; was its heading renamed?", g.Name)
		}
	}
}

func TestSection(t *testing.T) {
	const page = "# Page\n\n## One\n\na\n\n### Detail\n\nb\n\n## Two\n\nc\n"
	for heading, want := range map[string]string{
		"One": "# One\n\na\n\n## Detail\n\nb\n",
		"Two": "# Two\n\nc\n",
	} {
		if have := section(page, heading); have != want {
			t.Errorf("section %s is %q, want %q", heading, have, want)
		}
	}
}
