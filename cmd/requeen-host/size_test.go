//go:build slow

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestTheHostProgramIsSmallAndNeedsNothingThatItLacks(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "../../internal/packaging/host-programs.sh", dir, "linux-amd64").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "requeen-host-linux-amd64"))
	if err != nil {
		t.Fatal(err)
	}
	if len(program) > 18_000_000 {
		t.Errorf("requeen-host has %d bytes. To see why: go tool nm -size -sort size", len(program))
	}
	// The linker keeps this text only if some code can reach the placeholders for swarmkit.
	if bytes.Contains(program, []byte("requeen-host can't evaluate placement rules")) {
		t.Error("requeen-host may call package placement, which panics there")
	}
}
