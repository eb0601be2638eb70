package words

import "testing"

func TestUnexpanded(t *testing.T) {
	for path, want := range map[string]string{
		"~": "~", "~/man": "~", "~ops/man": "~", "$HOME": "$HOME", "$HOME/man": "$HOME", "${HOME}/man": "${HOME}", "/srv/$USER/man": "$USER",
		"": "", "man": "", "./~": "", "a~": "", "$": "", "$1": "", "US$": "", "/mnt/$RECYCLE.BIN/x": "", "a$HOME": "",
	} {
		if have := UnexpandedShellSyntax(path); have != want {
			t.Errorf("%q: %q, want %q", path, have, want)
		}
	}
}
