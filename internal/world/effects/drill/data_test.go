package drill

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestWhatADrillSaysOfData: only damage and a command that ends badly speak against a backup. Whatever the
// host lacks, the archive is read to its end and counted.
func TestWhatADrillSaysOfData(t *testing.T) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	_ = w.WriteHeader(&tar.Header{Name: "./", Typeflag: tar.TypeDir, Mode: 0o755})
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	whole := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }
	const takes = "cat >/dev/null & sleep 0.3; "
	for name, c := range map[string]struct {
		host             string // what the drill's unit does
		open             func() (io.ReadCloser, error)
		files            int64 // as the manifest says
		problem, untried string
		want             state.DrillData
	}{
		"good":          {takes + "printf 'unpacked\\nended 0\\nok\\n'", whole, 1, "", "", state.DrillData{Files: 1, Unpacked: true, Judged: true}},
		"bad":           {takes + "printf 'unpacked\\nended 3\\nrow 7\\n'", whole, 1, "status 3", "", state.DrillData{Files: 1, Unpacked: true, Said: "row 7"}},
		"no command":    {takes + "echo unpacked", whole, 1, "", "", state.DrillData{Files: 1, Unpacked: true}},
		"killed":        {takes + "printf 'unpacked\\nended 137\\n'", whole, 1, "", "want of memory", state.DrillData{Files: 1, Unpacked: true}},
		"not installed": {takes + "printf 'unpacked\\nended 127\\nno sqlite3\\n'", whole, 1, "", "not installed", state.DrillData{Files: 1, Unpacked: true, Said: "no sqlite3"}},
		"not unpacked":  {"echo 'tar: ./a name: Cannot mknod' >&2; exit 1", whole, 1, "", "could not be unpacked", state.DrillData{Files: 1, Said: "w1: command ended with status 1: tar: ./a name: Cannot mknod"}},
		"no room":       {"echo 'requeen: 5 bytes are free' >&2; exit 104", whole, 1, "", "5 bytes are free", state.DrillData{Files: 1}},
		"another one":   {takes + "echo unpacked", whole, 7, "holds 1 entries, and the manifest says 7", "", state.DrillData{Files: 1}},
		"damaged": {takes, func() (io.ReadCloser, error) {
			return io.NopCloser(iotest.ErrReader(fmt.Errorf("%w: its bytes changed", repoerr.ErrDigest))), nil
		}, 1, "its bytes changed", "", state.DrillData{}},
		"out of reach": {takes, func() (io.ReadCloser, error) {
			return io.NopCloser(iotest.ErrReader(errors.New("the line is cut"))), nil
		}, 1, "", "the line is cut", state.DrillData{}},
		"no identity": {takes, func() (io.ReadCloser, error) { return nil, repoerr.ErrNoIdentity }, 1, "", "no identity", state.DrillData{}},
	} {
		t.Run(name, func(t *testing.T) {
			bin := t.TempDir()
			for tool, script := range map[string]string{"id": "echo 0", "sudo": `shift 2; exec "$@"`, "systemctl": `[ "$1" != -q ]`, "systemd-run": c.host} {
				if err := os.WriteFile(filepath.Join(bin, tool), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			pool, err := host.NewPool([]ssh.Target{{Name: "w1", Local: true, Become: "sudo"}}, host.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			d := state.Drill{Node: "w1"}
			err = newEffects(reach.Options{Pool: pool, Now: time.Now}).drillData(t.Context(), &d, dataDrill{backup: "b1",
				data:     []state.BackupData{{Kind: state.DataVolume, Name: "gone", Missing: true}, {Kind: state.DataVolume, Name: "app", Files: c.files, Bytes: int64(archive.Len())}},
				commands: []ports.DrillCommand{{Source: "volume.app", Args: []string{"judge"}, Seconds: 1}},
				open:     func(context.Context, state.BackupData) (io.ReadCloser, error) { return c.open() },
			}, func(ports.StoreProgress) {})
			if err != nil || len(d.Data) != 1 {
				t.Fatalf("%+v, %v", d, err)
			}
			got := d.Data[0]
			if !strings.Contains(got.Problem, c.problem) || !strings.Contains(got.Untried, c.untried) || (got.Problem == "") != (c.problem == "") || (got.Untried == "") != (c.untried == "") {
				t.Errorf("%+v", got)
			}
			if whole := c.problem == ""; d.Whole() != whole {
				t.Errorf("the backup is whole: %t (%s)", d.Whole(), d.Problem)
			}
			c.want.Source, c.want.Problem, c.want.Untried = "volume.app", got.Problem, got.Untried
			if c.want.Files > 0 {
				c.want.Bytes = int64(archive.Len())
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}

// TestADrillThatHangsEnds: what does not move is given up.
func TestADrillThatHangsEnds(t *testing.T) {
	call, end := wait.CancelWhenStalled(t.Context(), 10*time.Millisecond, func() int64 { return 7 })
	defer end()
	<-call.Done()
	if err := context.Cause(call); !strings.Contains(err.Error(), "no data was transferred") {
		t.Error(err)
	}
}

func TestDrillReadsAnImageWithoutItsHost(t *testing.T) {
	archive := effectstest.ImageArchive(t, effectstest.CompleteImageManifest)
	q := dataDrill{open: func(context.Context, state.BackupData) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(archive)), nil
	}}
	got, damaged := q.source(t.Context(), nil, state.BackupData{Kind: state.DataImage, Name: "app:1", Files: 3}, func(ports.StoreProgress) {})
	if want := (state.DrillData{Source: "image.app:1", Files: 3, Bytes: int64(len(archive))}); !reflect.DeepEqual(got, want) || damaged {
		t.Errorf("%+v, damaged: %v", got, damaged)
	}
}
