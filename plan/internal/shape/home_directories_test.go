package shape_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestThePrintedWayBackCoversOnlyTheWritesThatWereShown(t *testing.T) {
	w := recordedOnW1(t)
	w.st.Swarm.Homes[0].ReviewedAt = plantest.ObservedAt.Add(-time.Hour)
	writeOn := func(node string, delay time.Duration) {
		w.st.Host(node).Storage.Copies = []state.LocalCopy{{ID: "volume.keys", Bytes: 1, ChangedAt: plantest.ObservedAt.Add(delay)}}
	}
	w.redeploy("keys", "w2")
	writeOn("w2", -time.Minute)
	remedy := w.plan().Troubles[0].Remedy
	label := regexp.MustCompile(`--label-add (\S+)=(\S+)`).FindStringSubmatch(remedy)
	if label == nil {
		t.Fatalf("the remedy sets no label: %s", remedy)
	}
	spec := w.redeploy("keys", "w1")
	spec.TaskTemplate.Placement.Constraints = []string{"node.hostname==w1"}
	if !w.cluster().Homes.All()[0].IsUndecided {
		t.Error("a constraint alone ends the alarm")
	}
	spec.Labels = map[string]string{label[1]: label[2]}
	if w.record(); w.cluster().Homes.All()[0].IsUndecided {
		t.Error("the printed command does not end the alarm")
	}
	if writeOn("w2", time.Second); !w.cluster().Homes.All()[0].IsUndecided {
		t.Error("the label hides later writes")
	}
}

func TestRedeploymentWithoutBirthTimes(t *testing.T) {
	deployedAt := plantest.ObservedAt.Add(-10 * time.Minute)
	for name, c := range map[string]struct {
		inode string
		fault state.DirectoryFault
	}{
		"an emptied volume":                       {"1", ""},
		"a volume that may have been lost before": {"2", state.DirectoryReplaced},
	} {
		t.Run(name, func(t *testing.T) {
			w := recordedOnW1(t)
			for _, b := range w.st.Repositories[0].Backups {
				if held := b.Source("volume.keys"); held != nil {
					held.Lasting = &state.Lasting{Files: 10}
				}
			}
			recorded := &w.st.Swarm.Homes[0]
			recorded.Directories = []state.HomeDirectory{{Node: "w1", Identity: state.DirectoryIdentity{Inode: "1"}}}
			recorded.ServiceCreatedAt = deployedAt.Add(-24 * time.Hour)
			w.st.Host("w1").Storage.Directories = []state.LocalDirectory{{ID: "volume.keys", Identity: state.DirectoryIdentity{Inode: c.inode},
				Files: &state.DirectoryFiles{Count: 1}}}
			w.services[0].CreatedAt = deployedAt
			in := w.input()

			h := cluster.Join(in.Config, in.State).Homes.All()[0]
			if !h.RenewedAt.IsZero() || h.Directories[0].Fault != c.fault {
				t.Errorf("the home is %+v", h)
			}
		})
	}
}

func TestRecreatedVolumeWhoseBackupHasNoFiles(t *testing.T) {
	for name, c := range map[string]struct {
		backedUpEntries int64
		files           state.DirectoryFiles
		recordedFault   state.DirectoryFault
		fault           state.DirectoryFault
	}{
		"the service writes there":      {1, state.DirectoryFiles{Count: 1}, "", state.DirectoryRecreated},
		"the volume is always empty":    {1, state.DirectoryFiles{}, "", ""},
		"the files are copied":          {1, state.DirectoryFiles{Count: 1, IsCopied: true}, "", ""},
		"the backup had only logs":      {3, state.DirectoryFiles{Count: 1}, "", ""},
		"the new files are deleted now": {1, state.DirectoryFiles{}, state.DirectoryRecreated, state.DirectoryRecreated},
	} {
		t.Run(name, func(t *testing.T) {
			w := recordedOnW1(t)
			for _, b := range w.st.Repositories[0].Backups {
				if held := b.Source("volume.keys"); held != nil {
					held.Files, held.Lasting = c.backedUpEntries, &state.Lasting{}
				}
			}
			former := state.DirectoryIdentity{Inode: "1", BornAt: plantest.ObservedAt.Add(-48 * time.Hour)}
			present := state.DirectoryIdentity{Inode: "2", BornAt: plantest.ObservedAt.Add(-time.Second)}
			w.st.Swarm.Homes[0].Directories = []state.HomeDirectory{{Node: "w1", Identity: former, Fault: c.recordedFault}}
			w.st.Host("w1").Storage.Directories = []state.LocalDirectory{{ID: "volume.keys", Identity: present, Files: &c.files}}
			in := w.input()

			if got := cluster.Join(in.Config, in.State).Homes.All()[0].Directories[0].Fault; got != c.fault {
				t.Errorf("the fault is %q, want %q", got, c.fault)
			}
		})
	}
}
