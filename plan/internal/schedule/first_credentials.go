package schedule

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// This file keeps a key that can destroy a bucket's old versions off a schedule's host, unless the user approves it.

// bucketsWithNewKey returns the S3 repositories of b, if its schedule gets their key from this shell and no schedule has
// that key yet.
func (p *Planner) bucketsWithNewKey(b schema.Backup, c document.Credentials) []string {
	isNew := func(name string) bool { return !slices.Contains(c.Kept, name) && !p.isShellKeyInstalled(b, name) }
	if !slices.ContainsFunc(ofSameProvider(credentialNames(b), "AWS_SECRET_ACCESS_KEY"), isNew) {
		return nil
	}
	return lists.Filter(b.Places(), func(name string) bool {
		r := p.Cluster.Declared.Repository(name)
		return r != nil && strings.HasPrefix(r.URL, "s3:")
	})
}

// riskOfNewKey returns the first of some buckets whose old versions this shell's key may destroy, and a clause on that.
// It asks for the test of those that have had none.
func (p *Planner) riskOfNewKey(buckets []string) (bucket, risk string) {
	for _, name := range buckets {
		safety, isTested := p.In.Here.KeySafety[name]
		if !isTested {
			p.Plan.UntestedKeys = lists.AppendIfAbsent(p.Plan.UntestedKeys, name)
		}
		if risk == "" {
			bucket, risk = name, safety.RiskToVersions()
		}
	}
	return bucket, risk
}

// guardFirstKey requires an approval if the schedule of b gets a key that is known to be a risk to a bucket. Otherwise it
// reports whether the key is new, and must be tested again when it is installed: the plan may run in another shell.
func (p *Planner) guardFirstKey(b schema.Backup, c document.Credentials) (mustKeepVersions bool) {
	if isAnnounced := len(p.In.Schedules) > 0; isAnnounced {
		later := lists.Find(p.In.Schedules, func(l document.LaterSchedule) bool { return l.Backup == b.Name })
		return later.MustKeepVersions && len(p.bucketsWithNewKey(b, c)) > 0
	}
	buckets := p.bucketsWithNewKey(b, c)
	bucket, risk := p.riskOfNewKey(buckets)
	if risk == "" {
		return len(buckets) > 0
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.CredentialsReplaced, Node: b.Schedule.On,
		Text: fmt.Sprintf("The schedule of backup %q on %s gets this shell's key for repository %q, which %s. "+
			"So could anyone who breaks into %[2]s.", b.Name, b.Schedule.On, bucket, risk),
		Remedy: "Export the key that is meant for the server, and plan again. Or approve this, and replace the key " +
			"afterwards: " + state.ReplaceCredentialsCommand})
	return false
}
