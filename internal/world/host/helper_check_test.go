package host

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestAHelperIsReadAgainOnlyAfterAChange(t *testing.T) {
	dir, bin := t.TempDir(), t.TempDir()
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("whole")))
	put := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	isThere := func() bool {
		look := exec.CommandContext(t.Context(), "sh", "-c", helperLook, "sh", dir, sum, "helper")
		look.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		return look.Run() == nil
	}
	helper := filepath.Join(dir, "helper-"+sum[:12])
	if put(helper, "whole"); !isThere() {
		t.Fatal("a whole helper is not found")
	}
	for _, program := range []string{"openssl", "sha256sum"} {
		put(filepath.Join(bin, program), "#!/bin/sh\nexit 1\n")
	}
	if !isThere() {
		t.Error("an unchanged helper is read again")
	}
	if put(helper, "damaged"); isThere() {
		t.Error("a damaged helper passes")
	}
}
