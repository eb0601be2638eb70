package source

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// savedImage is an archive with a configuration, one layer and the manifest.
func savedImage(t *testing.T, manifest string) []byte {
	t.Helper()
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, []archive.File{{Name: "config", Data: []byte("{}"), Mode: 0o600},
		{Name: "layer", Data: make([]byte, 100_000), Mode: 0o600}, {Name: "manifest.json", Data: []byte(manifest), Mode: 0o600}}); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

const wholeImage = `[{"Config":"config","Layers":["layer"]}]`

func TestOnlyAWholeImageIsStored(t *testing.T) {
	whole := savedImage(t, wholeImage)
	for name, c := range map[string]struct {
		archive []byte
		failure string
	}{
		"whole":            {whole, ""},
		"a layer missing":  {savedImage(t, `[{"Config":"config","Layers":["layer","base"]}]`), "without base"},
		"no configuration": {savedImage(t, `[{"Config":"other","Layers":["layer"]}]`), "without other"},
		"no image":         {savedImage(t, `null`), "without an image"},
		"interrupted":      {whole[:50_000], "unexpected EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "repo")
			repo, err := repository.Open(t.Context(), repository.Options{URL: "file://" + root, Cluster: "prod", Plaintext: true})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = repo.Close() }()
			out := ports.StoredData{Data: state.BackupData{Kind: state.DataImage, Name: "app:1"}}
			err = storeImageArchiveIfLoadable(t.Context(), repo, "20260301T040506Z-0a1b2c", &out, bytes.NewReader(c.archive), nil)
			stored, _ := filepath.Glob(filepath.Join(root, "prod", "images", "*"))
			if c.failure != "" {
				if err == nil || !strings.Contains(err.Error(), c.failure) || len(stored) > 0 {
					t.Errorf("%v, and stored: %q", err, stored)
				}
				return
			}
			if d := out.Data; err != nil || len(stored) != 1 || d.Files != 3 || d.Bytes != int64(len(whole)) || d.Object != filepath.Base(stored[0]) {
				t.Errorf("%+v, %v, and stored: %q", out, err, stored)
			}
		})
	}
}
