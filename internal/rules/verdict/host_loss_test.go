package verdict_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// setupChange edits the configuration and the observation of a swarm whose application shop has a good backup of its
// volume on w1.
type setupChange func(*schema.Config, *state.State)

func runOn(node string) setupChange {
	return func(_ *schema.Config, st *state.State) { st.ObservedOn = node }
}

func keyOn(nodes ...string) setupChange {
	return func(_ *schema.Config, st *state.State) {
		for i := range st.Repositories {
			st.Repositories[i].IdentityOnlyOn = nodes
		}
	}
}

func keyHasCopy(cfg *schema.Config, _ *state.State) { cfg.Repositories[0].IdentityHasCopy = true }

func repositoryOnShare(share string) setupChange {
	return func(_ *schema.Config, st *state.State) { st.Repositories[0].Share = share }
}

func secondRepository(hasCopies bool) setupChange {
	return func(cfg *schema.Config, st *state.State) {
		cfg.Repositories = append(cfg.Repositories, schema.Repository{Name: "offsite", URL: "s3://bucket/swarm"})
		cfg.Backups[0].Copies = []string{cfg.Backups[0].Repository, "offsite"}
		offsite := state.Repository{Name: "offsite", Looked: state.Present}
		if hasCopies {
			offsite.Backups = slices.Clone(st.Repositories[0].Backups)
		}
		st.Repositories = append(st.Repositories, offsite)
	}
}

func onlyManager(_ *schema.Config, st *state.State) {
	st.Swarm.Nodes = lists.Filter(st.Swarm.Nodes, func(n state.SwarmNode) bool {
		return !n.Votes() || n.ID == st.Host("m1").NodeID()
	})
}

func exclude(pattern string) setupChange {
	return func(cfg *schema.Config, _ *state.State) { cfg.Backups[0].Applications.Exclude = []string{pattern} }
}

func runsSQLServer(_ *schema.Config, st *state.State) {
	st.Host("w1").Storage.Containers[0].Image = "localhost/mssql/server:2022"
	st.Host("w1").Storage.Containers[0].Stack = "shop"
}

// declaresVolume gives the volume of shop a block of its own.
func declaresVolume(quiesce ...string) setupChange {
	return func(cfg *schema.Config, _ *state.State) {
		cfg.Backups[0].Data = []schema.Data{
			{Kind: schema.DataVolume, Name: "shop_data", Volume: "shop_data", Node: "w1", Quiesce: quiesce, Timeout: time.Hour},
		}
	}
}

func hasOtherService(_ *schema.Config, st *state.State) {
	st.Swarm.Services = append(st.Swarm.Services, state.ServiceScale{Name: "blog", Mode: state.ModeReplicated, Replicas: 1})
}

func disposable(cfg *schema.Config, _ *state.State) {
	cfg.Cluster.Disposable = []string{"volume.shop_data"}
}

func stopsContainer(_ *schema.Config, st *state.State) {
	st.Host("w1").Storage.Containers[0].Running = false
}

// backedUp records in the newest backup how a plan would copy the volume of shop now.
func backedUp(cfg *schema.Config, st *state.State) {
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: st.ObservedAt, ToolVersion: "test", Backup: true})
	if err != nil {
		panic(err)
	}
	held := st.Repositories[0].Backups[0].Source("volume.shop_data")
	for _, s := range p.Steps {
		if s.Data != nil && len(s.Data.Sources) > 0 {
			held.Consistency, held.UnsafeStores = s.Data.Sources[0].Consistency, s.Data.Sources[0].UnsafeStores
		}
	}
}

func dragonflyDidNotSave(_ *schema.Config, st *state.State) {
	st.Repositories[0].Backups[0].Source("volume.shop_data").UnsafeStores = []state.UnsafeStore{
		{Title: "Dragonfly", Workload: "shop_main", Source: "volume.shop_data", UnsavedKind: "dragonfly"},
	}
}

func sftpBehindRouter(repositoryPort string) setupChange {
	return func(cfg *schema.Config, _ *state.State) {
		cfg.Node("w1").Connection.SSH.Host, cfg.Node("w1").Connection.SSH.Port = "home.example", 2201
		cfg.Repositories[0].URL = "sftp://backup@home.example:" + repositoryPort + "/backups"
	}
}

func copiesThroughRclone(survivesHostLoss bool) setupChange {
	return func(cfg *schema.Config, st *state.State) {
		secondRepository(true)(cfg, st)
		offsite := cfg.Repository("offsite")
		offsite.URL, offsite.SurvivesHostLoss = "s3://backups/swarm?endpoint=http://127.0.0.1:9900", survivesHostLoss
	}
}

// runsPulledImage gives shop an image with a digest, which images = "local" leaves to its registry.
func runsPulledImage(asked ...state.UnstoredImage) setupChange {
	return func(cfg *schema.Config, st *state.State) {
		const reference = "registry.example/shop:1@sha256:digest"
		cfg.Backups[0].Applications.Images = schema.ImagesLocal
		st.Swarm.Applications[0].Image = reference
		storage := st.Host("w1").Storage
		storage.Images = []state.LocalImage{{ID: "sha256:id", Digests: []string{"registry.example/shop@sha256:digest"}}}
		storage.Containers[0].Image, storage.Containers[0].ImageID = reference, "sha256:id"
		st.Repositories[0].Backups[0].UnstoredImages = asked
	}
}

func TestProtectedMeansThatItComesBackAfterItsHostIsLost(t *testing.T) {
	unconfirmed := state.UnstoredImage{ID: "sha256:id"}
	confirmed := state.UnstoredImage{ID: "sha256:id", ConfirmedAt: time.Unix(1, 0)}
	sftpOnW1 := func(cfg *schema.Config, _ *state.State) {
		cfg.Repositories[0].URL = "sftp://backup@" + cfg.Node("w1").Address + "/backups"
	}
	survives := func(cfg *schema.Config, _ *state.State) { cfg.Repositories[0].SurvivesHostLoss = true }
	for name, c := range map[string]struct {
		changes    []setupChange
		code       string
		remedy     string
		isExpected bool
	}{
		"the repository is on no node":       {},
		"it is on the node with the data":    {changes: []setupChange{runOn("w1")}, code: diag.BackupsOnDataHost},
		"that node serves it by SFTP":        {changes: []setupChange{sftpOnW1}, code: diag.BackupsOnDataHost},
		"it is on one of three managers":     {changes: []setupChange{runOn("m1")}},
		"it is on the only manager":          {changes: []setupChange{runOn("m1"), onlyManager}, code: diag.BackupsOnDataHost},
		"it is on a share":                   {changes: []setupChange{runOn("w1"), repositoryOnShare("nfs4 nas:/backups /")}},
		"it is on a cluster file system":     {changes: []setupChange{runOn("w1"), repositoryOnShare("ceph /backups /")}},
		"the data's node exports that share": {changes: []setupChange{runOn("m1"), repositoryOnShare("nfs4 w1:/backups /")}, code: diag.BackupsOnDataHost},
		"another repository has copies":      {changes: []setupChange{runOn("w1"), secondRepository(true)}},
		"the other repository is empty":      {changes: []setupChange{runOn("w1"), secondRepository(false)}, code: diag.BackupsOnDataHost},
		"it is declared to survive":          {changes: []setupChange{runOn("w1"), survives}},

		"the key is on the node with the data": {changes: []setupChange{keyOn("w1")}, code: diag.IdentityOnNode, remedy: "identity_has_copy"},
		"the key has a declared copy":          {changes: []setupChange{keyOn("w1"), keyHasCopy}},
		"the key is on two nodes":              {changes: []setupChange{keyOn("m1", "w1")}},
		"the key is on one of three managers":  {changes: []setupChange{keyOn("m1")}},
		"the key is on the only manager":       {changes: []setupChange{keyOn("m1"), onlyManager}, code: diag.IdentityOnNode},
		"the key to the copies is on the node": {changes: []setupChange{runOn("w1"), secondRepository(true), keyOn("w1")},
			code: diag.IdentityOnNode, remedy: `repository "offsite"`},

		"SFTP has the node's name and port": {changes: []setupChange{sftpBehindRouter("2201")}, code: diag.BackupsOnDataHost},
		"SFTP has another port":             {changes: []setupChange{sftpBehindRouter("2202")}},
		"rclone is declared":                {changes: []setupChange{runOn("w1"), copiesThroughRclone(true)}},
		"rclone is not declared": {changes: []setupChange{runOn("w1"), copiesThroughRclone(false)},
			code: diag.BackupsOnDataHost, remedy: `repository "offsite": survives_host_loss`},

		"quiesce is new": {changes: []setupChange{runsSQLServer, backedUp, declaresVolume("shop_main")},
			code: diag.StoreUnsupported, remedy: "-backup"},
		"quiesce is newer than an older manifest": {changes: []setupChange{runsSQLServer, declaresVolume("shop_main")},
			code: diag.StoreUnsupported, remedy: "-backup"},
		"quiesce was used": {changes: []setupChange{runsSQLServer, declaresVolume("shop_main"), backedUp}},
		"quiesce names another service": {changes: []setupChange{runsSQLServer, hasOtherService, declaresVolume("blog"), backedUp},
			code: diag.StoreUnsupported, remedy: `quiesce = ["shop_main"]`},
		"the store has stopped since": {changes: []setupChange{runsSQLServer, backedUp, stopsContainer},
			code: diag.StoreUnsupported, remedy: `exclude = ["volume.shop_data"]`},
		"the store has a block": {changes: []setupChange{runsSQLServer, declaresVolume(), backedUp, exclude("volume.shop_data")},
			code: diag.StoreUnsupported, remedy: `disposable = ["volume.shop_data"]`},
		"its block is disposable": {changes: []setupChange{runsSQLServer, declaresVolume(), backedUp, disposable}},
		"Dragonfly did not save":  {changes: []setupChange{dragonflyDidNotSave}, code: diag.StoreUnsupported, remedy: "redis-cli"},

		"a store is copied while it runs": {changes: []setupChange{runsSQLServer}, code: diag.StoreUnsupported},
		"the store is excluded":           {changes: []setupChange{runsSQLServer, exclude("volume.shop_data")}},

		"the registry has the image":  {changes: []setupChange{runsPulledImage(confirmed)}},
		"the image has only a digest": {changes: []setupChange{runsPulledImage(unconfirmed)}, code: diag.ImageUnconfirmed},
		"no backup has asked for it":  {changes: []setupChange{runsPulledImage()}, code: diag.ImageUnconfirmed, isExpected: true},
		"the image is excluded":       {changes: []setupChange{runsPulledImage(unconfirmed), exclude("image.*/shop:1*")}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			s.deploy("shop", "w1", false, 100, 1<<20)
			s.night()
			st := s.observe()
			for _, change := range c.changes {
				change(s.cfg, st)
			}
			joined := cluster.Join(s.cfg, st)
			r := verdict.Judge(verdict.Input{Cluster: joined, Needs: joined.DueBackups.Needs(s.now, nil), Now: s.now})
			shop, block := r.Applications[0], s.cfg.Backups[0].Name
			if shop.Code != c.code || (shop.State == verdict.AtRisk) != (c.code != "") || shop.IsExpected != c.isExpected {
				t.Errorf("the verdict is %+v, want the code %q", shop, c.code)
			}
			if alarms := r.AlarmingFlaws(block); len(alarms) > 0 {
				t.Errorf("the backup counts as failed: %s", alarms[0].Text())
			}
			if warnings := r.SetupWarnings(block); (len(warnings) == 1) != shop.IsAlarming() {
				t.Errorf("the warnings are %v", warnings)
			} else if len(warnings) == 1 && !strings.Contains(warnings[0].Remedy, c.remedy) {
				t.Errorf("the remedy lacks %s: %s", c.remedy, warnings[0].Remedy)
			}
		})
	}
}
