package backup

import (
	"bytes"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// A variable file from elsewhere must not keep a backup from being stored, which
// would be noticed only after the manager was stopped.
func TestConfigFilesFromElsewhere(t *testing.T) {
	room := newEffects(reach.Options{ConfigFiles: []reach.ConfigFile{{Name: "prod.rq.hcl"}, {Name: "../shared/x.rqvars"}, {Name: "../../y.rqvars"}, {Name: "a../z.rqvars"}}})
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, room.configFiles(nil)); err != nil {
		t.Fatal(err)
	}
	files, err := archive.ReadTar(&packed)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"config/a../z.rqvars", "config/outside/outside/y.rqvars", "config/outside/shared/x.rqvars", "config/prod.rq.hcl"} {
		if files[i].Name != want {
			t.Errorf("%q, want %q", files[i].Name, want)
		}
	}
}

// A schedule's host has the configuration without the unlock key. Whoever gets it back from a
// backup that was made there needs the key to open that very backup.
func TestConfigFilesHoldTheKeyAgain(t *testing.T) {
	room := newEffects(reach.Options{UnlockKeyPlaceholder: "SWMKEY-1-none", ConfigFiles: []reach.ConfigFile{{Name: "requeen.rqvars", Bytes: []byte("key = \"SWMKEY-1-none\"\n")}}})
	for key, want := range map[string]string{"SWMKEY-1-real\n": "key = \"SWMKEY-1-real\"\n", "": "key = \"SWMKEY-1-none\"\n"} {
		if have := string(room.configFiles([]byte(key))[0].Data); have != want {
			t.Errorf("with the key %q the file is %q", key, have)
		}
	}
}
