package raftdir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestLostCertificates: a power cut left certificate or root CA empty. The log tells who the node is,
// and holds the CA that makes it a new certificate; one that is whole stays.
func TestLostCertificates(t *testing.T) {
	external := survivor
	external.ExternalCA = true
	for name, c := range map[string]struct {
		build raftdirtest.Options
		hurt  []func(*testing.T, raftdirtest.Built)
		keeps bool // the certificate
	}{
		"no certificate":                     {survivor, []func(*testing.T, raftdirtest.Built){remove(crt)}, false},
		"an empty certificate, auto-locked":  {sealedSurvivor(), []func(*testing.T, raftdirtest.Built){write(crt, "")}, false},
		"zeros for a certificate":            {survivor, []func(*testing.T, raftdirtest.Built){write(crt, string(make([]byte, 800)))}, false},
		"an empty root CA":                   {survivor, []func(*testing.T, raftdirtest.Built){write(root, "")}, true},
		"an empty root CA, the CA elsewhere": {external, []func(*testing.T, raftdirtest.Built){write(root, "")}, true},
		"both are empty":                     {survivor, []func(*testing.T, raftdirtest.Built){write(crt, ""), write(root, "")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := build(t, c.build)
			p := preparation()
			if c.build.UnlockKey == "" {
				p.UnlockKey = nil
			}
			whole, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{UnlockKey: p.UnlockKey})
			must(t, err)
			before, err := os.ReadFile(filepath.Join(b.Dir, crt))
			must(t, err)
			for _, hurt := range c.hurt {
				hurt(t, b)
			}
			got, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{UnlockKey: p.UnlockKey})
			must(t, err)
			if diff := cmp.Diff(whole, got, cmpopts.IgnoreFields(state.RaftReport{}, "CertExpiry")); diff != "" {
				t.Errorf("the log tells (-before +after):\n%s", diff)
			}
			strict := p
			strict.RenewIfLost = false
			if _, err := raftdir.Prepare(t.Context(), b.Dir, filepath.Join(t.TempDir(), "strict"), strict); err == nil {
				t.Error("it is prepared without being asked to renew what is lost")
			}
			done, out := prepare(t, b, p)
			after, err := os.ReadFile(filepath.Join(out, crt))
			must(t, err)
			if kept := string(after) == string(before); kept != c.keeps || done.Renewed == c.keeps || done.NodeID != raftdirtest.NodeID || done.Report.RootCASHA256 != whole.RootCASHA256 {
				t.Errorf("the certificate is kept: %v; %+v", kept, done)
			}
		})
	}
}
