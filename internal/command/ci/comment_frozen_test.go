package ci

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
)

func TestFrozenCommentsAreRead(t *testing.T) {
	commit := func(digit string) string { return strings.Repeat("0", 39) + digit }
	at := func(minute int) time.Time { return time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC) }
	r := Runner{Job: forge.CIJob{RepositoryPathOrID: "team/swarm"}, ConfigDir: "prod", CommentSigningKey: "secret"}
	for file, want := range map[string]comment{
		"needs-live-plan.txt": {record: record{
			Status: statusNeedsLivePlan, WrittenAt: at(2), PlannedMerge: commit("1") + "+" + commit("2"),
		}},
		"void-approval.txt": {planMarkdown: "**Plan:** drain w1", record: record{
			Status: statusPlanned, Commit: commit("4"), ShownAt: at(6), WrittenAt: at(6), PlanBytes: 18,
			Effects:      review.Effects{Changes: []review.Change{{ID: "drain w1", Text: "drain w1"}}},
			PlannedMerge: commit("1") + "+" + commit("4"), LastCommandID: 5, HasOnlyVoidApprovals: true,
		}},
	} {
		body, err := os.ReadFile(filepath.Join("../../testing/formats/testdata/ci-comments", file))
		if err != nil {
			t.Fatal(err)
		}
		got := r.parseComment(1, forge.Comment{ID: 3, Body: string(body)})
		if got == nil || !reflect.DeepEqual(got.record, want.record) || got.planMarkdown != want.planMarkdown {
			t.Errorf("%s is read as\n%+v, want\n%+v", file, got, want)
		}
	}
}
