package operation

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/requeen/requeen/internal/rules/census"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestWhoseTheIdentityIs: it is told where it belongs to none of the recipients, and nothing is where it
// is not at hand.
func TestWhoseTheIdentityIs(t *testing.T) {
	own, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	const example = "age10eyh46jjryc85nrdsqfwru3fdssfhr4rhw3jugfffpvgp9nh04ls26cyl6" // of the README
	file := filepath.Join(t.TempDir(), "identity.txt")
	fixture.Put(t, file, own.String()+"\n")
	for name, c := range map[string]struct {
		r    schema.Repository
		want []string
	}{
		"copied":      {schema.Repository{Recipients: []string{example}, Identity: file}, []string{own.Recipient().String()}},
		"one of two":  {schema.Repository{Recipients: []string{example, own.Recipient().String()}, Identity: file}, nil},
		"not at hand": {schema.Repository{Recipients: []string{example}, Identity: file + ".away"}, nil},
		"none":        {schema.Repository{Recipients: []string{example}}, nil},
		"in clear":    {schema.Repository{Plaintext: true, Identity: file}, nil},
	} {
		if got := opensNone(c.r); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// What a saved plan restores, a swarm or data, is known to the next plan on this machine until the saved
// one expires.
func TestRestoresAreNoted(t *testing.T) {
	s := &Session{journal: t.TempDir(), cfg: &schema.Config{Cluster: schema.Cluster{Name: "prod"}}}
	now := time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC)
	p := &plan.Plan{Recovery: &plan.Recovery{Rung: plan.RungRestore, Backup: "20250309T220000Z-0a1b2c", Expires: now.Add(time.Hour)}}
	if err := s.noteRestore(p); err != nil {
		t.Fatal(err)
	}
	if have := s.Restores(now.Add(59 * time.Minute)); !slices.Equal(have, []string{"20250309T220000Z-0a1b2c"}) {
		t.Errorf("it restores %v", have)
	}
	if have := s.Restores(now.Add(time.Hour)); len(have) > 0 {
		t.Errorf("it restores %v, and has expired", have)
	}
	data := &plan.Plan{Expires: now.Add(time.Hour), Steps: []plan.Step{{Kind: plan.RestoreVolume, DataRestore: &plan.DataRestore{Backup: "20250308T220000Z-0a1b2c"}}}}
	if err := s.noteRestore(data); err != nil {
		t.Fatal(err)
	}
	if have := s.Restores(now); !slices.Equal(have, []string{"20250308T220000Z-0a1b2c", "20250309T220000Z-0a1b2c"}) {
		t.Errorf("it restores %v", have)
	}
	p.Recovery.Rung = plan.RungForce
	p.Recovery.Backup = "20250309T230000Z-0a1b2c"
	if err := s.noteRestore(p); err != nil || len(s.Restores(now)) != 2 {
		t.Errorf("%v, %v", err, s.Restores(now))
	}
}

func TestDamagedLocalRecordsAreNotTakenForEmpty(t *testing.T) {
	const id = "20250309T220000Z-0a1b2c"
	cfg := &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "main"}}}
	s, now := &Session{journal: t.TempDir(), cfg: cfg}, time.Now()
	err := errors.Join(s.writeCensus("main", make(census.History, 1)), os.WriteFile(s.censusFile("main"), nil, 0o600),
		os.MkdirAll(s.restoresDir(), 0o700), os.WriteFile(filepath.Join(s.restoresDir(), id+".json"), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if len(s.readCensus()["main"]) != 1 {
		t.Error("the census has begun anew")
	}
	if !slices.Equal(s.Restores(now), []string{id}) || len(s.Restores(now.Add(2*unreadableRestoreHold))) > 0 {
		t.Errorf("the protected backups are %v", s.Restores(now))
	}
}
