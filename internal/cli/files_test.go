package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestCommandsAreFoundByName holds requeen backup verify to newBackupVerifyCommand in cmd_backup_verify.go,
// and so every command. No other file has that prefix.
func TestCommandsAreFoundByName(t *testing.T) {
	files, err := filepath.Glob("cmd_*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	var check func(*cobra.Command)
	check = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			parts := strings.Fields(strings.ReplaceAll(cmd.CommandPath(), "-", " "))[1:]
			file, constructor := "cmd_"+strings.Join(parts, "_")+".go", "func new"+strings.Join(parts, "")+"command("
			file = strings.Replace(file, "_test.go", ".go", 1) // notify test lies with its parent: Go would take it for a test
			if text, err := os.ReadFile(file); err != nil || !strings.Contains(strings.ToLower(string(text)), constructor) {
				t.Errorf("%s is not defined in %s (%v)", cmd.CommandPath(), file, err)
			}
			files = slices.DeleteFunc(files, func(name string) bool { return name == file })
			check(cmd)
		}
	}
	root := newSilentRootCommand()
	root.InitDefaultHelpCmd()
	check(root)
	if len(files) > 0 {
		t.Errorf("%v are named after no command", files)
	}
}
