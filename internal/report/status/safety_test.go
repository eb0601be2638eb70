package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestSafetyIsTheSchedulesCurrentResult(t *testing.T) {
	const probed = "s3://bucket?endpoint=http://localhost:1"
	for _, c := range []struct {
		url, host string
		hours     time.Duration
		want      string
	}{
		{probed, "m1", 25, "safe for 30 days"},
		{probed, "m1", 73, "not known (the schedule last tested"},
		{probed, "m1", -48, "not known (the schedule last tested"},
		{probed, "m2", 1, "not known (the schedule has not tested"},
		{probed + "2", "m1", 1, "not known (the schedule has not tested"},
		{"sftp://nas/backups", "m1", 1, "can be deleted from the server"},
		{"gs://bucket", "m1", 1, "not known"},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			block := &in.Config.Backups[0]
			in.Config.Repositories[0].URL, block.Schedule = c.url, &schema.Schedule{On: "m1", At: "03:10"}
			in.State.Host(c.host).Schedules = []state.HostSchedule{{Cluster: in.Config.Cluster.Name, Backup: block.Name, Timer: "active",
				Safety: map[string]state.Safety{status.DeletionSafetyKey(probed): {Result: state.SafetySafe, Days: 30, CheckedAt: in.Now.Add(-c.hours * time.Hour)}}}}
		})
		if got := status.DescribeDeletionSafety(*r.Repositories[0].Safety); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestSafeDaysNameTheUntriedRight(t *testing.T) {
	const want = `After a break-in, the backups in repository "far" are safe for 30 days. A key that may change the bucket's settings can remove this protection`
	if line := status.DeletionSafetyLine("far", state.Safety{Result: state.SafetySafe, Days: 30}, ""); line != want {
		t.Error(line)
	}
	if line := status.DeletionSafetyLine("far", state.Safety{Result: state.SafetySafe}, ""); !strings.HasSuffix(line, "protection. "+status.DeletionSafetyRemedy) {
		t.Error(line)
	}
}
