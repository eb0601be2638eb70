package restore_test

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestRollbackAcrossAMovedLink(t *testing.T) {
	const link, id = "/etc/tls/key.pem", "directory./etc/tls/key.pem"
	for name, c := range map[string]struct {
		target, kind     string
		isWritable       bool
		isNewHost        bool
		named, exclude   string
		isRestored, asks bool
		says             string
	}{
		"unchanged":        {target: "key1.pem", kind: state.PathFile, isRestored: true},
		"renewed":          {target: "key2.pem", kind: state.PathFile, says: link + " is not rolled back"},
		"named":            {target: "key2.pem", kind: state.PathFile, named: id, isRestored: true, asks: true, says: "overwrites /etc/tls/key2.pem"},
		"writable":         {target: "key2.pem", kind: state.PathFile, isWritable: true, isRestored: true, asks: true, says: "the link " + link},
		"excluded":         {target: "key2.pem", kind: state.PathFile, isWritable: true, exclude: id},
		"leads to a gap":   {target: "key2.pem", kind: state.PathMissing, isRestored: true, asks: true, says: "writes to /etc/tls/key2.pem"},
		"a new host's gap": {target: "key2.pem", kind: state.PathMissing, isNewHost: true, isRestored: true, says: "through a link to /etc/tls/key2.pem"},
	} {
		t.Run(name, func(t *testing.T) {
			p := plantest.BadRelease(t, "application.shop", c.exclude, func(in *plan.Input) {
				b, web, h := &in.State.Repositories[0].Backups[0], in.State.Swarm.Application("shop_web"), in.State.Host("w1")
				d := state.BackupData{Kind: state.DataDirectory, Name: link, Node: "w1", Found: true, File: true, Files: 1, Application: "shop", Object: "key.tar",
					Layout: &state.Layout{Real: "/etc/tls/key1.pem", Links: []state.Link{{Path: link, Target: "key1.pem"}}}}
				if !c.isNewHost {
					d.Machine = state.MachineMark(h.MachineID)
				}
				b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
				mount, target := state.DataMount{Type: state.MountBind, Source: link, ReadOnly: !c.isWritable}, path.Join("/etc/tls", c.target)
				in.State.Parts[0].Held[1].Binds, web.Mounts = []state.DataMount{mount}, append(web.Mounts, mount)
				h.Storage.Paths = []state.LocalPath{{Path: link, Real: target, Kind: c.kind}}
				h.LinkedPaths = []state.LinkedPath{{Path: link, Real: target, Kind: c.kind, Links: []state.SeenLink{{Link: state.Link{Path: link, Target: c.target}}}}}
				if c.named != "" {
					in.Only = append(in.Only, c.named)
				}
			})
			isRestored := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume && s.DataRestore.Path == link })
			asks := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
				return h.Code == diag.LinkMoved && strings.Contains(h.Remedy, "-exclude="+id)
			})
			text := plantest.AllWords(p)
			if isRestored != c.isRestored || asks != c.asks || !strings.Contains(strings.ToLower(text), c.says) || len(p.Unmet) > 0 {
				t.Errorf("restored: %t, asks: %t, want %q in:\n%s", isRestored, asks, c.says, text)
			}
		})
	}
}
