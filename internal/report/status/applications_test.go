package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// shop runs the service db with a volume and a local image on w1.
func shop(in *status.Input) {
	for i := range in.State.Hosts {
		in.State.Hosts[i].Storage = &state.Storage{}
	}
	w1 := host(in, "w1")
	w1.Storage.Volumes = []state.LocalVolume{{Name: "db", Driver: "local", Bytes: 700 << 20}}
	w1.Storage.Images = []state.LocalImage{{ID: "sha256:aa", Tags: []string{"db:1"}}}
	in.State.Swarm.Applications = []state.Application{{Name: "db", Mode: state.ModeReplicated, Replicas: 1, Image: "db:1", Constraints: []string{"node.hostname==w1"},
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "db"}}, Tasks: []state.PlannedTask{{Slot: 1, NodeID: w1.NodeID(), Running: true}}}}
}

func protect(in *status.Input) {
	in.Config.Backups[0].Keep = &schema.Keep{Last: 7}
	in.Config.Backups[0].Applications = &schema.Applications{Images: schema.ImagesLocal, Timeout: time.Hour}
}

func newest(in *status.Input) *state.Backup { return &in.State.Repositories[0].Backups[0] }

func backUp(in *status.Input) {
	newest(in).Data = []state.BackupData{{Kind: state.DataVolume, Name: "db", Node: "w1", Found: true, Files: 9, Bytes: 700 << 20},
		{Kind: state.DataImage, Name: "db:1", Node: "w1", Found: true, Files: 9, Image: &state.BackupImage{Reference: "db:1", ID: "sha256:aa"}}}
	newest(in).Data[0].Object, newest(in).Stored = "db.tar", []state.StoredObject{{Name: "db.tar"}}
}

func unchecked(node string) func(*status.Input) {
	return func(in *status.Input) { host(in, node).Storage = nil }
}

func fails(reason string) func(*status.Input) {
	return func(in *status.Input) {
		db := &in.State.Swarm.Applications[0]
		db.Tasks[0].Running, db.Failure = false, reason
		db.Mounts = append(db.Mounts, state.DataMount{Type: state.MountBind, Source: "/etc/db"})
		host(in, "w1").Storage.Paths = []state.LocalPath{{Path: "/etc/db", Kind: state.PathMissing}}
	}
}

// strays has the swarm start db on m2, with a new volume.
func strays(in *status.Input) {
	untied(in)
	newest(in).Data[0].NodeID, in.State.Swarm.Applications[0].Tasks[0].NodeID = host(in, "w1").NodeID(), host(in, "m2").NodeID()
	host(in, "m2").Storage.Volumes = []state.LocalVolume{{Name: "db", Driver: "local"}}
}

// anonymous gives db an anonymous volume with files.
func anonymous(in *status.Input) {
	in.State.Swarm.Applications[0].Tasks[0].ID = "task"
	storage := host(in, "w1").Storage
	storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: "f00d", Driver: "local", Bytes: 9000})
	storage.Containers = []state.LocalContainer{{Name: "db.1.task", Service: "db", Running: true,
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "f00d", AnonymousAt: "/uploads"}}}}
	newest(in).Data = append(newest(in).Data, state.BackupData{Kind: state.DataVolume, Name: "db:/uploads", Anonymous: "f00d", Node: "w1", Found: true, Files: 9})
}

func rabbit(in *status.Input) { in.State.Swarm.Applications[0].HostnameBoundData = "volume.db" }

func disposable(in *status.Input) { in.Config.Cluster.Disposable = []string{"volume.db*"} }

func untied(in *status.Input) { in.State.Swarm.Applications[0].Constraints = nil }

func crashesForLong(in *status.Input) {
	db := &in.State.Swarm.Applications[0]
	db.Tasks[0].Running, db.Tasks[0].Crashes, db.ShortSince = false, 4, in.State.ObservedAt.Add(-time.Hour)
}

func TestApplications(t *testing.T) {
	type changes = []func(*status.Input)
	for name, c := range map[string]struct {
		changes changes
		verdict status.Verdict
		code    string
		says    string // in a finding's text or remedy; "" where there is to be no finding
	}{
		"no block takes them":            {nil, status.Fine, diag.DataUnprotected, `backup "state": applications {}`},
		"an anonymous volume":            {changes{protect, backUp, anonymous}, status.Fine, "", `disposable = ["volume.db:/uploads"]`},
		"RabbitMQ without a hostname":    {changes{protect, backUp, rabbit}, status.Fine, "", "db has no fixed hostname"},
		"both, but disposable":           {changes{protect, backUp, anonymous, rabbit, disposable}, status.Fine, "", ""},
		"disposable and unread":          {changes{protect, backUp, disposable, func(in *status.Input) { newest(in).Data[0].Missing = true }}, status.Fine, "", ""},
		"all is held":                    {changes{protect, backUp}, status.Fine, "", ""},
		"new since the backup":           {changes{protect}, status.Fine, diag.DataUnprotected, "volume.db and image.db:1 are new"},
		"new, and max_age is over":       {changes{protect, func(in *status.Input) { in.Config.Backups[0].MaxAge = time.Minute }}, status.Attention, "", "is overdue"},
		"built anew under its tag":       {changes{protect, backUp, func(in *status.Input) { host(in, "w1").Storage.Images[0].ID = "sha256:bb" }}, status.Fine, diag.DataUnprotected, "image.db:1 is new"},
		"the backup was made without it": {changes{protect, backUp, func(in *status.Input) { newest(in).Data[0].Missing = true }}, status.Attention, diag.DataNotFresh, "made without volume.db on w1"},
		"the backup did not see its node": {changes{protect, func(in *status.Input) { newest(in).Omitted = &state.BackupOmissions{NotChecked: []string{"w1"}} }},
			status.Attention, diag.DataNotFresh, "made without volume.db and image.db:1"},
		"a node with tasks is not checked":    {changes{protect, backUp, unchecked("w1")}, status.Attention, diag.NodeNotChecked, "db is at risk: the volumes and files of w1"},
		"the same without applications":       {changes{unchecked("w1")}, status.Fine, diag.NodeNotChecked, "of w1 were not checked"},
		"a node without tasks is not checked": {changes{protect, backUp, unchecked("m2")}, status.Fine, diag.NodeNotChecked, "of m2 were not checked"},
		"a node with tasks is not declared": {changes{protect, backUp, func(in *status.Input) {
			in.Config.Nodes = slices.DeleteFunc(in.Config.Nodes, func(n schema.Node) bool { return n.Name == "w1" })
		}}, status.Attention, diag.NodeNotChecked, "db is not backed up: w1 is in the swarm, but not in the configuration"},
		"shrunk":                         {changes{protect, backUp, func(in *status.Input) { newest(in).Data[0].ShrunkFrom = 7 << 30 }}, status.Attention, diag.DataShrunk, "volume.db has shrunk from 7.0 GiB to 700.0 MiB"},
		"a removed stack":                {changes{protect, backUp, func(in *status.Input) { in.State.Swarm.Applications = nil }}, status.Fine, "", "-restore=20250309T220000Z-0a1b2c -only=missing"},
		"excluded since":                 {changes{protect, backUp, func(in *status.Input) { in.Config.Backups[0].Applications.Exclude = []string{"volume.db"} }}, status.Fine, "", ""},
		"images left out":                {changes{protect, backUp, func(in *status.Input) { in.Config.Backups[0].Applications.Exclude = []string{"image.*"} }}, status.Fine, "", "needs a registry for db:1"},
		"a misspelt expect":              {changes{protect, backUp, func(in *status.Input) { in.Config.Backups[0].Expect = []schema.Expectation{{Application: "bd"}} }}, status.Fine, "", `expect "bd"`},
		"a right expect":                 {changes{protect, backUp, func(in *status.Input) { in.Config.Backups[0].Expect = []schema.Expectation{{Application: "db"}} }}, status.Fine, "", ""},
		"no image":                       {changes{protect, backUp, fails("No such image: db:1")}, status.Attention, diag.ServiceWontRun, "db is down: the image db:1 is missing"},
		"no bind source":                 {changes{protect, backUp, fails(`invalid mount config for type "bind": bind source path does not exist: /etc/db`)}, status.Attention, diag.ServiceWontRun, "the mounted path /etc/db is missing"},
		"no node":                        {changes{protect, backUp, fails("no suitable node (scheduling constraints not satisfied on 4 nodes)")}, status.Attention, diag.ServiceWontRun, "not satisfied on 4 nodes"},
		"it has started on another node": {changes{protect, backUp, strays}, status.Attention, diag.DataLeftBehind, "db runs on m2 without volume.db, which is on w1"},
		"it is pinned to that node": {changes{protect, backUp, strays, func(in *status.Input) { in.State.Swarm.Applications[0].Constraints = []string{"node.hostname==m2"} }},
			status.Attention, diag.DataLeftBehind, "--constraint-rm node.hostname==m2 --constraint-add node.hostname==w1 db"},
		"it can't start on that node": {changes{protect, backUp, strays, func(in *status.Input) {
			db := &in.State.Swarm.Applications[0]
			db.Tasks[0].Running, db.Failure = false, "No such image: db:1"
		}}, status.Attention, diag.DataLeftBehind, "db can't start on m2, which also lacks volume.db"},
		"nothing ties it, without strict_status": {changes{protect, backUp, untied, lenient}, status.Fine, diag.DataLeftBehind, "db could start without its data: no constraint ties it to w1"},
		"nothing ties it": {changes{protect, backUp, untied},
			status.Attention, diag.DataLeftBehind, "docker service update --constraint-add node.hostname==w1 db"},
		"another node has an old copy": {changes{protect, backUp, func(in *status.Input) {
			host(in, "m2").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "db", Driver: "local"}}, Copies: []state.LocalCopy{{ID: "volume.db", Bytes: 2048, ChangedAt: in.Now}}}
		}}, status.Fine, "", "m2 has another copy of volume.db, which has 2.0 KiB, and was last changed at"},
		"its program fails":              {changes{protect, backUp, fails("task: non-zero exit (1)")}, status.Fine, "", ""},
		"scaled to 0 since":              {changes{protect, backUp, fails("No such image: db:1"), func(in *status.Input) { in.State.Swarm.Applications[0].Replicas = 0 }}, status.Fine, "", "db has 0 replicas"},
		"the next without strict_status": {changes{protect, backUp, crashesForLong, lenient}, status.Fine, diag.ServiceWontRun, "docker service logs db"},
		"it has crashed for long":        {changes{protect, backUp, crashesForLong}, status.Attention, diag.ServiceWontRun, "docker service scale db=0"},
		"a run owes it": {changes{protect, backUp, fails("task: non-zero exit (1)"), func(in *status.Input) {
			in.State.Swarm.Owed = &state.Owed{Debts: []state.Debt{{Name: "db", Action: state.ActionRestored}}}
		}}, status.Attention, diag.ServicesDown, "requeen has restored it"},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			for _, change := range append(changes{shop}, c.changes...) {
				change(in)
			}
		})
		says := slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Code == c.code && strings.Contains(f.Text+f.Remedy, c.says) })
		if isQuiet := c.says == "" && len(r.Findings) == 0; r.Verdict != c.verdict || !isQuiet && (c.says == "" || !says) {
			t.Errorf("%s: want %s with %q, have %s: %+v", name, c.verdict, c.says, r.Verdict, r.Findings)
		}
		isLate := slices.ContainsFunc(r.Backups[0].Sources, func(s status.Source) bool { return s.Late })
		if isMissing := slices.ContainsFunc(r.Backups[0].Sources, func(s status.Source) bool { return s.Missing }); c.code == diag.DataNotFresh && !isMissing {
			t.Errorf("%s: no source is missing: %+v", name, r.Backups[0])
		}
		if c.verdict == status.Fine && (isLate || r.Backups[0].Due) {
			t.Errorf("%s: a monitor would see it as due or late: %+v", name, r.Backups[0])
		}
	}
}

func TestDeclaredVolumeThatIsGone(t *testing.T) {
	r := judged(t, "data-fresh", func(in *status.Input) {
		shop(in)
		host(in, "w1").Volume("pgdata").Looked = state.Absent
	})
	if list := r.Applications.Unused; len(list) != 1 || list[0].Source != "volume.pgdata" {
		t.Errorf("unused are %+v", list)
	}
}

func TestNothingIsPendingInARepositoryThatCantBeRead(t *testing.T) {
	r := judged(t, "repository-unusable", func(in *status.Input) { shop(in); protect(in) })
	if len(r.Applications.Pending) > 0 {
		t.Errorf("pending are %+v", r.Applications.Pending)
	}
}

// A volume has its node in its name while another node has one of that name in use.
func TestAVolumeThatBackupsHoldUnderAnotherNameIsNotPending(t *testing.T) {
	runsOnM2 := func(in *status.Input) {
		host(in, "m2").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "db", Driver: "local"}},
			Containers: []state.LocalContainer{{Name: "db.1", Service: "db", Running: true, Mounts: in.State.Swarm.Applications[0].Mounts}}}
		in.State.Swarm.Applications[0].Tasks[0].NodeID = host(in, "m2").NodeID()
	}
	heldAs := func(name, node string) func(*status.Input) {
		return func(in *status.Input) { newest(in).Data[0].Name, newest(in).Data[0].Node = name, node }
	}
	for name, c := range map[string]struct {
		changes   []func(*status.Input)
		isPending bool
	}{
		"its service has moved":   {[]func(*status.Input){runsOnM2}, false},
		"its node is dead":        {[]func(*status.Input){runsOnM2, unchecked("w1")}, false},
		"it is the last copy":     {[]func(*status.Input){heldAs("db@w1", "w1")}, false},
		"another node's was held": {[]func(*status.Input){heldAs("db@m2", "m2")}, true},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			for _, change := range append([]func(*status.Input){shop, protect, backUp}, c.changes...) {
				change(in)
			}
		})
		if isPending := len(r.Applications.Pending) > 0; isPending != c.isPending {
			t.Errorf("%s: pending are %+v", name, r.Applications.Pending)
		}
	}
}

func lenient(in *status.Input) { in.Config.Cluster.LenientStatus = true }
