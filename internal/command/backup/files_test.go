package backup

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/state"
)

func TestBackupFilesNamesFoundSources(t *testing.T) {
	b := &state.Backup{ID: "b1", Data: []state.BackupData{
		{Kind: "volume", Name: "shop_uploads", Node: "w1"},
		{Kind: "volume", Name: "db@w1", Node: "w1"},
		{Kind: "volume", Name: "db@w2", Node: "w2"},
		{Kind: "directory", Name: "/etc/traefik", Node: "m1"},
		{Kind: "directory", Name: state.DiscoveredSourceName("/srv/my app/a@b.conf", ""), Node: "m1", File: true},
		{Kind: "image", Name: "shop:1", Node: "m1"},
	}}
	for name, want := range map[string]string{
		"shop_uploads":           "volume.shop_uploads",
		"volume.shop_uploads":    "volume.shop_uploads",
		"shop_uploads@w1":        "volume.shop_uploads",
		"shop_uploads@w2":        `Backup b1 does not hold "shop_uploads@w2"`,
		"db@w2":                  "volume.db@w2",
		"volume.db":              `"volume.db" is on several nodes`,
		"/etc/traefik/":          "directory./etc/traefik",
		"directory./etc/traefik": "directory./etc/traefik",
		"/srv/my app/a@b.conf":   "directory./srv/my%20app/a%40b.conf",
		"shop:1":                 "image.shop:1 is an image",
		"image.shop:1":           "image.shop:1 is an image",
	} {
		var refusal diag.Diagnostic
		d, err := catalog.SingleSourceNamed(b, name)
		if errors.As(err, &refusal) && refusal.Summary != want || err == nil && d.ID() != want {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}

func TestAPatternBetweenStarsFitsAtAnyDepth(t *testing.T) {
	for typed, want := range map[string]bool{"*mueller*": true, "/*mueller*": false, "2026/*.pdf": true, "invoice-mueller.pdf": false, "20*": true, "*.pdf": false} {
		if p, err := pick([]string{typed}); err != nil || p.wants("2026/invoice-mueller.pdf") != want {
			t.Errorf("%s: want %v (%v)", typed, want, err)
		}
	}
}
