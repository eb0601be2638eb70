package view

import "testing"

func TestPunctuationOfAWordStaysInItsCode(t *testing.T) {
	for text, want := range map[string]string{
		"-exclude='volume.*,directory.*'":     "`-exclude='volume.*,directory.*'`",
		"(-exclude='volume.*').":              "(`-exclude='volume.*'`).",
		`stop 'requeen-*' or "shop_db", then`: "stop `'requeen-*'` or `\"shop_db\"`, then",
		"-digest=$(requeen),":                 "`-digest=$(requeen)`,",
		"(see f_x(1))":                        "(see `f_x(1)`)",
		"./my_plan ../my_plan":                "`./my_plan` `../my_plan`",
	} {
		if have := prose(text, 200); have != want {
			t.Errorf("%s is set as %s, want %s", text, have, want)
		}
	}
}
