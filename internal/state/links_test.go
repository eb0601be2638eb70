package state

import (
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
	for name, c := range map[string]struct {
		held             BackupData
		link, target, to string
		at               time.Time
		isMoved          bool
	}{
		"made again with the same target":   {linked, "/srv", "/disk", "/disk/app", after, false},
		"spelled differently":               {linked, "/srv", "disk", "/disk/app", after, false},
		"a parent leads elsewhere":          {linked, "/srv", "/other", "/other/app", before, true},
		"a further link, however old":       {linked, "/disk/app", "/other", "/other", before, true},
		"new since the backup":              {found, "/srv/app", "/other", "/other", after, true},
		"not recorded by an early release":  {found, "/srv/app", "/other", "/other", before, false},
		"of a declared source, and older":   {declared, "/srv/app", "/other", "/other", before, false},
		"of a declared source, and younger": {declared, "/srv/app", "/other", "/other", after, true},
	} {
		now := LinkedPath{Path: "/srv/app", Real: c.to, Links: []SeenLink{{Link{c.link, c.target}, c.at}}}
		if moved := c.held.MovedLinks(now, readAt.Format(IDTime)+"-abcdef"); len(moved) > 0 != c.isMoved {
			t.Errorf("%s: moved are %v", name, moved)
		}
	}
}
