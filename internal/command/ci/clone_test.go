package ci

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

func TestAShallowCloneServesOnePassAtATime(t *testing.T) {
	server := apitest.New(t, forge.GitHub)
	dir := filepath.Join(server.KeepInGit(t.TempDir()), "prod")
	behind := server.Open()
	server.PushToMain()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	if out, err := exec.Command("git", "fetch", "--depth=1", "origin", server.Main).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	clone, configDir, err := OpenClone(t.Context(), apitest.Token)
	if err != nil || configDir != "prod" {
		t.Fatalf("the directory is %q (%v)", configDir, err)
	}
	if history, err := clone.History(t.Context(), server.Main); !slices.Equal(history, server.History) {
		t.Errorf("the history is %q, want %q (%v)", history, server.History, err)
	}
	if _, err := clone.TestMerge(t.Context(), server.Main, behind.Head); err != nil {
		t.Error(err)
	}
	if _, err := clone.TestMerge(t.Context(), server.Main, "--upload-pack=true"); err == nil {
		t.Error("an option is accepted as a commit")
	}
	if config, _ := os.ReadFile("../.git/config"); strings.Contains(string(config), "Authorization") {
		t.Errorf("the clone stores the token:\n%s", config)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, _, err := OpenClone(ctx, apitest.Token); err == nil {
		t.Error("two passes use the clone at once")
	}
	if err := clone.Close(); err != nil {
		t.Fatal(err)
	}
	if clone, _, err = OpenClone(t.Context(), apitest.Token); err != nil || clone.Close() != nil {
		t.Errorf("the next pass can't use the clone: %v", err)
	}
}
