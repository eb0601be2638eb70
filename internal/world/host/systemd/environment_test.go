package systemd

import "testing"

// Files as people save them.
func TestEnvironmentFile(t *testing.T) {
	for text, want := range map[string]string{
		"A=b":                            "b",
		"A=b\r\nB=c\r\n":                 "b",
		" A = b c  \n":                   "b c",
		"#A=c\n;A=d\nA=b":                "b",
		"# a comment \\\nA=b":            "",
		"A=\"b \\\"c\\\" \\d\" 'e f'g\n": `b "c" \de fg`,
		"A=b\"c\"":                       `b"c"`,
		"A=\"b \\\n c\"":                 "b  c",
		"A=b \\\n  c":                    "b   c",
		"A='b\nc'":                       "b\nc",
		"A=b # no comment":               "b # no comment",
		"A=b\nA=":                        "",
		"no assignment\nA=b":             "b",
		"export A=b":                     "",
		"\uFEFFA=b":                      "",
		"A=\"b":                          "b",
		"":                               "",
	} {
		env := map[string]string{}
		ReadEnvironmentFile(text, 252, env)
		if env["A"] != want {
			t.Errorf("%q: %q, want %q", text, env["A"], want)
		}
	}
	env := map[string]string{}
	if ReadEnvironmentFile("# a comment \\\nA=b", 254, env); env["A"] != "b" {
		t.Errorf("since 254 a comment ends with its line: %q", env)
	}
}
