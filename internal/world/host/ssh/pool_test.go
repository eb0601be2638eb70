package ssh

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// TestPoolsBeginSideBySide has pools begin while others sweep: none is taken for one
// whose process is gone.
func TestPoolsBeginSideBySide(t *testing.T) {
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 100 {
				p := &Pool{}
				if err := p.privateDir(); err != nil {
					t.Error(err)
					return
				}
				if _, err := os.Stat(p.dir); err != nil {
					t.Errorf("a sweep removed what is in use: %v", err)
				}
				if err := p.Close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

func TestDirectoryIsRemoved(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{}, Options{})
	if err := h.Connect(context.Background()); err != nil {
		t.Fatal(err)
	}
	dir := h.pool.dir
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Fatalf("%v, %v", info, err)
	}
	m := h.master
	if err := h.pool.Close(); err != nil {
		t.Fatal(err)
	}
	if exists(dir) || m.alive() {
		t.Error("the directory or the master is left")
	}
	if err := h.Connect(context.Background()); err == nil {
		t.Error("a closed pool connects")
	}
}

func TestSweepLeavesWhatIsHeld(t *testing.T) {
	base := t.TempDir()
	t.Setenv("TMPDIR", base)
	if len(base) > 30 {
		base = "/tmp"
	}
	held, err := NewPool(nil, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	gone, err := os.MkdirTemp(base, dirPrefix)
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(gone, "lock"), "", 0o600)
	again, err := NewPool(nil, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if exists(gone) || !exists(held.dir) {
		t.Errorf("left behind: %v, held: %v", exists(gone), exists(held.dir))
	}
}

func TestTargets(t *testing.T) {
	for _, bad := range []Target{
		{Name: "a"}, {Name: "a", Host: "-oProxyCommand=x"}, {Name: "a", Host: "h", User: "-l"}, {Name: "a", Host: "h;x"},
		{Name: "a", Host: "$(x)"}, {Name: "a", Host: "h", User: "u`x`"}, {Name: "a", Host: "h h"}, {Name: "a", Host: "h", Port: 70000},
		{Name: "a", Host: "h", Become: "doas"}, {Host: "h"},
	} {
		if _, err := NewPool([]Target{bad}, Options{}); err == nil {
			t.Errorf("%+v was taken", bad)
		}
	}
	for want, good := range map[string]Target{
		"root@10.0.0.1": {Name: "a", User: "root", Host: "10.0.0.1"}, "h:2222": {Name: "a", Host: "h", Port: 2222},
		"local": {Name: "a", Local: true}, "root@fd00::1": {Name: "a", User: "root", Host: "fd00::1"},
	} {
		p, err := NewPool([]Target{good}, Options{})
		if err != nil {
			t.Errorf("%+v: %v", good, err)
			continue
		}
		h, _ := p.Host("a")
		if h.Target().String() != want {
			t.Errorf("got %s, want %s", h.Target(), want)
		}
		p.Close()
	}
}
