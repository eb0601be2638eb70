package state

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestWhichLinksHaveMoved(t *testing.T) {
	readAt := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	before, after := readAt.Add(-time.Hour), readAt.Add(time.Hour)
	found := BackupData{Kind: DataDirectory, Name: "/srv/app", Path: "/srv/app", Found: true}
	linked := found
	linked.Layout = &Layout{Real: "/disk/app", Links: []Link{{Path: "/srv", Target: "/disk"}}}
	declared := BackupData{Kind: DataDirectory, Name: "app", Path: "/srv/app"}
	recorded, plain, elsewhere := declared, declared, declared
	recorded.Resolved = NewResolvedPath("/srv/app", "/disk/app", linked.Links())
	plain.Resolved = NewResolvedPath("/srv/app", "/srv/app", nil)
	elsewhere.Resolved = NewResolvedPath("/opt/app", "/opt/app", nil)
	if text, err := json.Marshal(recorded.Public()); err != nil || strings.Contains(string(text), "/") {
		t.Errorf("the manifest names a path: %s, with the error %v", text, err)
	}
	for name, c := range map[string]struct {
		held             BackupData
		link, target, to string
		at               time.Time
		isMoved          bool
	}{
		"made again with the same target":      {linked, "/srv", "/disk", "/disk/app", after, false},
		"spelled differently":                  {linked, "/srv", "disk", "/disk/app", after, false},
		"a parent leads elsewhere":             {linked, "/srv", "/other", "/other/app", before, true},
		"a further link, however old":          {linked, "/disk/app", "/other", "/other", before, true},
		"new since the backup":                 {found, "/srv/app", "/other", "/other", after, true},
		"not recorded by an early release":     {found, "/srv/app", "/other", "/other", before, false},
		"recorded, and made again":             {recorded.Public(), "/srv", "/disk", "/disk/app", after, false},
		"recorded, and swapped for an old one": {recorded.Public(), "/srv", "/other", "/other/app", before, true},
		"recorded without links":               {plain.Public(), "/srv", "/other", "/other/app", before, true},
		"recorded for another path":            {elsewhere.Public(), "/srv", "/other", "/other/app", before, false},
		"of a declared source, and older":      {declared, "/srv/app", "/other", "/other", before, false},
		"of a declared source, and younger":    {declared, "/srv/app", "/other", "/other", after, true},
	} {
		now := LinkedPath{Path: "/srv/app", Real: c.to, Links: []SeenLink{{Link{c.link, c.target}, c.at}}}
		if moved := c.held.SymlinksChangedSinceBackup(now, readAt.Format(IDTime)+"-abcdef"); len(moved) > 0 != c.isMoved {
			t.Errorf("%s: moved are %v", name, moved)
		}
	}
}
