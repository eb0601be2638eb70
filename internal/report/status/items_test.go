package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

func TestARunOnThisMachineIsOneItemWithoutTheClusterLock(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		in.Unfinished = []status.Run{{Digest: "sha256:1", BeganAt: in.Now, Running: true}}
		in.State.Repositories[0].Lock = &state.Lock{Run: "sha256:1", CreatedAt: in.Now}
	})
	problems, notes := r.MergedFindings(false)
	runs := lists.Filter(append(problems, notes...), func(f status.Finding) bool { return strings.Contains(f.Text+f.Remedy, " run ") })
	if len(runs) != 1 || !strings.Contains(runs[0].Text, "in progress") {
		t.Errorf("%+v", runs)
	}
}

func TestOnlyOldDataChangesAreMerged(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		b := &in.State.Repositories[0].Backups[0]
		for name, days := range map[string]int{"a": 0, "b": 0, "c": 5, "d": 9} {
			b.Changes = append(b.Changes, state.DataChange{Kind: state.FilesRewritten, Source: "volume." + name, Before: b.ID, At: in.Now.AddDate(0, 0, -days)})
		}
	})
	for all, want := range map[bool]int{false: 3, true: 4} {
		if _, notes := r.MergedFindings(all); lists.Count(notes, func(f status.Finding) bool { return f.Code == diag.DataChanged }) != want {
			t.Errorf("want %d: %+v", want, notes)
		}
	}
}

func TestAFailedDrillIsInTheHeadline(t *testing.T) {
	r := status.Report{Protection: []verdict.Application{{Name: "shop", Drills: verdict.Drills{HasFailed: true}}, {Name: "wiki"}}}
	if text, isClear := r.Headline(nil); isClear || text != "The last drill of shop failed" {
		t.Errorf("%q, %v", text, isClear)
	}
}

func TestSourcesThatShrinkTogetherGoBackTogether(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		b := &in.State.Repositories[0].Backups[0]
		for _, source := range []string{"volume.etcd-1", "volume.etcd-2", "volume.etcd-3"} {
			name := strings.TrimPrefix(source, "volume.")
			b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: name, Node: "w1", Found: true, Object: name})
			b.Stored = append(b.Stored, state.StoredObject{Name: name})
			b.Changes = append(b.Changes, state.DataChange{Kind: state.SourceShrunk, Source: source, Application: "etcd", Text: state.DescribeShrinkage(16<<20, 32<<10), Before: b.ID, At: in.Now})
		}
	})
	notes := lists.Filter(r.Findings, func(f status.Finding) bool { return f.Code == diag.DataChanged })
	if len(notes) != 1 || !strings.Contains(notes[0].Remedy, "-only=volume.etcd-1,volume.etcd-2,volume.etcd-3") {
		t.Errorf("%+v", notes)
	}
}

func TestTheNoteOnARemovedApplicationEnds(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		b := &in.State.Repositories[0].Backups[0]
		for name, days := range map[string]int{"new": 1, "old": 4} {
			b.Changes = append(b.Changes, state.DataChange{Kind: state.SourceAbandoned, Source: "application." + name,
				Application: name, Before: b.ID, At: in.Now.AddDate(0, 0, -days)})
		}
	})
	for all, want := range map[bool]int{false: 1, true: 2} {
		_, notes := r.MergedFindings(all)
		if lists.Count(notes, func(f status.Finding) bool { return strings.Contains(f.Text, " is gone") }) != want {
			t.Errorf("want %d: %+v", want, notes)
		}
	}
}

func TestALaterBackupEndsTheAlarmOfAFailedScheduledRun(t *testing.T) {
	for endedAfterBackup, want := range map[time.Duration]status.Severity{time.Minute: status.NeedsHand, -time.Hour: status.Note} {
		r := judged(t, "fresh", func(in *status.Input) {
			b := in.State.Repositories[0].Backups[0]
			host(in, "m1").Schedules = []state.HostSchedule{{Cluster: in.Config.Cluster.Name, Backup: b.Backup,
				Last: &state.ScheduledRun{EndedAt: b.TakenAt.Add(endedAfterBackup)}}}
		})
		f := lists.Find(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Text, "last scheduled run") })
		if f.Severity != want {
			t.Errorf("want %s: %+v", want, f)
		}
	}
}
