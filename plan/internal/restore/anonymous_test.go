package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestDatabaseInAnonymousVolume: neither a restore nor a backup scales its service to 0.
func TestDatabaseInAnonymousVolume(t *testing.T) {
	volume := strings.Repeat("5e", 32)
	for name, c := range map[string]struct {
		kind, volume, service        string
		appendOnly, optsOut, refused bool
	}{
		"PostgreSQL":                     {kind: "postgresql", volume: volume, service: "db_postgres", refused: true},
		"Redis with an append-only file": {kind: "redis", volume: volume, service: "db_postgres", appendOnly: true, refused: true},
		"a cache":                        {kind: "redis", volume: volume, service: "db_postgres"},
		"a named volume":                 {kind: "postgresql", volume: "db_pgdata", service: "db_postgres"},
		"a service that keeps running":   {kind: "postgresql", volume: volume, service: "other"},
		"a service that opts out":        {kind: "postgresql", volume: volume, service: "db_postgres", optsOut: true},
	} {
		for _, run := range []string{"restore", "backup"} {
			t.Run(name+"/"+run, func(t *testing.T) {
				in := plantest.Given(t, plantest.HeldCase("anonymous", "", []string{"volume.pgdata"}, func(st *state.State, _ *state.Backup) {
					st.Swarm.Services = []state.ServiceScale{postgresOn("w1")}
					st.Swarm.Applications = []state.Application{{Name: c.service, Excluded: c.optsOut}}
					st.Host("w1").Storage = &state.Storage{
						Containers: []state.LocalContainer{{ID: "c1", Name: c.service + ".1", Service: c.service, Running: true}},
						Databases: []state.LocalDatabase{{Kind: c.kind, Container: "c1", Directory: "/data", AppendOnly: c.appendOnly,
							Paths: []string{"/var/lib/docker/volumes/" + c.volume + "/_data"}}},
					}
				}))
				if run == "backup" {
					in.Restore, in.Only, in.Backup = "", nil, true
				}
				p, err := plan.Build(in)
				if err != nil {
					t.Fatal(err)
				}
				isNamed := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return strings.Contains(u.Reason, volume+" on w1") })
				if stops := slices.Contains(plantest.KindsOf(p), document.Quiesce); stops == c.refused || isNamed != c.refused {
					t.Errorf("stops the service: %v, names the volume: %v\n%s", stops, isNamed, plantest.InLines(p))
				}
			})
		}
	}
}

func TestAnAnonymousVolumeWithOnlyFoldersIsPassedOver(t *testing.T) {
	for _, logBytes := range []int64{0, 1} {
		text := plantest.AllWords(plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
			b := &in.State.Repositories[0].Backups[0]
			d := b.Data[0]
			d.Name, d.Anonymous = "shop_web:/var/lib/postgresql", strings.Repeat("5e", 32)
			d.Files, d.Bytes, d.Lasting = 3, 3*state.IncrementalFileOverheadBytes+logBytes, &state.Lasting{}
			b.Data = append(b.Data, d)
		}))
		if strings.Contains(text, "/var/lib/postgresql") != (logBytes > 0) {
			t.Errorf("with %d bytes of logs:\n%s", logBytes, text)
		}
	}
}
