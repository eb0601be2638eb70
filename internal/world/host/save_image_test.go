//go:build slow

package host

import (
	"io"
	"strings"
	"testing"
)

func TestAFailedSaveOfAnImageIsNoEndOfItsArchive(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/docker"), "#!/bin/sh\necho \"$*\"\n[ \"$4\" = whole ] || { echo 'no space left' >&2; exit 1; }\n", 0o755)
	for _, id := range []string{"whole", "cut"} {
		saved, err := f.host.SaveImage(t.Context(), "/run/docker.sock", id)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(saved)
		_ = saved.Close()
		if id == "whole" && (err != nil || string(got) != "-H unix:///run/docker.sock save whole\n") {
			t.Errorf("%q, %v", got, err)
		}
		if id == "cut" && (err == nil || !strings.Contains(err.Error(), "no space left")) {
			t.Errorf("a failed save ends with %v", err)
		}
	}
}
