package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// drills tells when a backup of a block was last booted, and of the newest drill where that failed.
func (j *judge) drills(f plan.Freshness, b *Backup) {
	if d, _ := plan.NewestDrill(j.in.State, b.Name, j.in.Now, true); d != nil {
		b.BootedAt, b.BootSeconds = d.At, d.Took.Seconds()
	}
	newest, id := plan.NewestDrill(j.in.State, b.Name, j.in.Now, false)
	node, again := "", "requeen backup drill"
	if newest != nil && j.in.Config.Node(newest.Node) != nil { // else it was on the machine of whoever typed it
		node, again = newest.Node, again+" -on "+newest.Node
	}
	switch {
	case newest == nil || newest.Whole():
	case newest.Damaged && f.Newest != nil && f.Newest.ID > id: // a newer one counts: an ID begins with its time
	case newest.Damaged:
		j.find(NeedsHand, "", node, fmt.Sprintf("Backup %s was found damaged %s: %s", id, ago(j.in.Now, newest.At), words.Sentence(newest.Problem)),
			"Make a new backup and test it: requeen apply -backup, then "+again)
		return
	case newest.Problem != "":
		j.find(NeedsHand, "", node, fmt.Sprintf("Backup %s failed a test restore (drill) %s: %s", id, ago(j.in.Now, newest.At), words.Sentence(newest.Problem)),
			"Make a new backup and test it: requeen apply -backup, then "+again)
		return
	default:
		j.find(NeedsHand, "", node, fmt.Sprintf("The test restore (drill) of backup %s could not run: %s", id, words.Sentence(newest.Untried)),
			"Fix that, then run: "+again)
		return
	}
	if newest != nil {
		for _, source := range f.Block.Data {
			at := slices.IndexFunc(newest.Data, func(d state.DrillData) bool { return d.Source == source.ID() })
			if len(source.Drill) > 0 && at >= 0 && newest.Data[at].Untried != "" {
				j.find(NeedsHand, "", node, fmt.Sprintf("The drill could not check %s of backup %s: %s", source.ID(), id, words.Sentence(newest.Data[at].Untried)),
					"Fix that, then run: "+again)
			}
		}
	}
	if d := f.Block.Drill; d != nil && !b.BootedAt.IsZero() && j.in.Now.Sub(b.BootedAt) > d.Every+f.Block.MaxAge {
		j.find(NeedsHand, "", d.On, fmt.Sprintf("The last test restore (drill) of backup %q was %s; one is due every %s.", b.Name, ago(j.in.Now, b.BootedAt), words.ShortSpan(d.Every)),
			"To run one: requeen backup drill -on "+d.On)
	}
}

// DrillSummary counts the results of the applications' last drills, and names the failures. It is empty before the first drill.
func (r *Report) DrillSummary() string {
	const onlyStarted = "only started"
	names, oldest := map[string][]string{}, r.ObservedAt
	for _, a := range lists.Filter(r.Protection, func(a verdict.Application) bool { return a.Drills.Result != "" }) {
		result := a.Drills.Result
		if result == state.ProofPassed && a.Drills.Checked == "" {
			result = onlyStarted
		}
		if names[result] = append(names[result], a.Name); a.Drills.At.Before(oldest) {
			oldest = a.Drills.At
		}
	}
	if len(names) == 0 {
		return ""
	}
	text := fmt.Sprintf("Drills: %d of %d proved", len(names[state.ProofPassed]), lists.Count(r.Protection, func(a verdict.Application) bool { return a.State != verdict.LeftOut }))
	for _, result := range []string{onlyStarted, state.ProofInconclusive} {
		if n := len(names[result]); n > 0 {
			text += fmt.Sprintf(", %d %s", n, strings.ReplaceAll(result, "_", " "))
		}
	}
	if failed := names[state.ProofFailed]; len(failed) > 0 {
		text += ", " + words.Few(failed, maxListedNames) + " failed"
	}
	return text + " (oldest " + ago(r.ObservedAt, oldest) + ")"
}

// expectations reports the expect blocks that name no application.
func (j *judge) expectations() {
	names := j.cluster.Sources.ApplicationNames()
	for _, block := range j.in.Config.Backups {
		for _, e := range block.Expect {
			if !slices.Contains(names, e.Application) {
				j.find(Note, "", "", fmt.Sprintf("The block expect %q matches no application, so no drill checks its page.", e.Application),
					"Correct the name, or remove the block.")
			}
		}
	}
}
