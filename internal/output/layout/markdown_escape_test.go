package layout

import (
	"strings"
	"testing"
)

func TestPunctuationOfAWordStaysInItsCode(t *testing.T) {
	for text, want := range map[string]string{
		"-exclude='volume.*,directory.*'":     "`-exclude='volume.*,directory.*'`",
		"(-exclude='volume.*').":              "(`-exclude='volume.*'`).",
		`stop 'requeen-*' or "shop_db", then`: "stop `'requeen-*'` or `\"shop_db\"`, then",
		"-digest=$(requeen),":                 "`-digest=$(requeen)`,",
		"(see f_x(1))":                        "(see `f_x(1)`)",
		"./my_plan ../my_plan":                "`./my_plan` `../my_plan`",
	} {
		if have, _ := prose(text, 200); have != want {
			t.Errorf("%s is set as %s, want %s", text, have, want)
		}
	}
}

func TestACommandIsOneCodeSpan(t *testing.T) {
	long := "requeen plan -exclude=" + strings.Repeat("volume.shop_uploads,", 12) + "volume.db"
	for text, want := range map[string]string{
		"Send shop_cache back: docker service update --constraint-add node.hostname==node4 shop_cache": "Send `shop_cache` back: `docker service update --constraint-add node.hostname==node4 shop_cache`",
		"To keep it: requeen plan -out now.plan, then requeen apply now.plan. Or not.":                 "To keep it: `requeen plan -out now.plan`, then `requeen apply now.plan`. Or not.",
		"Remove it (docker service rm a_b), and plan again (":                                          "Remove it (`docker service rm a_b`), and plan again (",
		"Type: docker service rm a|`@b":                                                                "Type: <code>docker service rm a&#124;&#96;&#64;<wbr>b</code>",
		"requeen plan shows the steps.":                                                                "requeen plan shows the steps.",
		"To start it empty: " + long:                                                                   "To start it empty: `" + long + "`",
		"It is not cut: " + long + long:                                                                "It is not cut: …",
	} {
		if have, _ := prose(text, 400); have != want {
			t.Errorf("%s is set as %s, want %s", text, have, want)
		}
	}
}
