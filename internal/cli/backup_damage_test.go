package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDamageThatCannotBeNotedIsTold: the repository takes no result of this machine, and the backup counts on there.
func TestDamageThatCannotBeNotedIsTold(t *testing.T) {
	id, place := withData(t)
	manifest := filepath.Join(place, "manifest.json")
	good, err := os.ReadFile(manifest)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := filepath.Glob(filepath.Join(place, "*.age"))
	if err != nil || len(objects) == 0 {
		t.Fatal(objects, err)
	}
	object, err := os.ReadFile(objects[0])
	if err != nil {
		t.Fatal(err)
	}
	object[len(object)-1] ^= 1
	if err := os.WriteFile(objects[0], object, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, noted := range []bool{false, true} {
		text := string(good)
		if !noted {
			text += "\n" // another release wrote it, and this one leaves it as it is
		}
		if err := os.WriteFile(manifest, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		status, out, errOut := typed("backup", "verify", "-level=objects", id)
		if status != 1 || !strings.Contains(unwrapped(errOut), "is damaged") || strings.Contains(unwrapped(errOut), "still counts as good") == noted || strings.Contains(unwrapped(errOut), "as good as before") {
			t.Errorf("noted %v: status %d\n%s\n%s", noted, status, out, errOut)
		}
	}
}
