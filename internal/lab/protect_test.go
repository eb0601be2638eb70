package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProtectionsAreOnlyRaised(t *testing.T) {
	dir := t.TempDir()
	settings := map[string]struct{ before, after string }{"fifos": {"2", "2"}, "hardlinks": {"1", "1"}, "regular": {"1", "2"}, "symlinks": {"0", "1"}}
	for name, s := range settings {
		if err := os.WriteFile(filepath.Join(dir, "protected_"+name), []byte(s.before+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var lines []string
	say := func(line string) { lines = append(lines, line) }
	protect(t.Context(), dir, say)
	for name, s := range settings {
		if have, err := os.ReadFile(filepath.Join(dir, "protected_"+name)); string(have) != s.after+"\n" {
			t.Errorf("%s is %q, want %s: %v", name, have, s.after, err)
		}
	}
	protect(t.Context(), dir, say)
	protect(t.Context(), filepath.Join(dir, "missing"), say)
	if len(lines) != 2 || !strings.HasSuffix(lines[0], ": fs.protected_regular=2, fs.protected_symlinks=1") || !strings.Contains(lines[1], "can't be raised") {
		t.Errorf("it reports %q", lines)
	}
}
