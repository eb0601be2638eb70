package status_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
)

func TestAnIdentityThatOpensNothingIsAProblem(t *testing.T) {
	if r := judged(t, "fresh", func(in *status.Input) { in.Here.Known = true }); r.Verdict != status.Fine {
		t.Errorf("without an identity here: %s, %+v", r.Verdict, r.Findings)
	}
	r := judged(t, "fresh", func(in *status.Input) {
		in.Here.Known, in.Here.OpensNone = true, map[string][]string{"local": {"age1own"}}
	})
	namesKey := slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Remedy, "age1own") })
	if r.Verdict != status.Attention || !namesKey {
		t.Errorf("with a wrong identity: %s, %+v", r.Verdict, r.Findings)
	}
}
