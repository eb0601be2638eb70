package view

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// afterSteps says what the same apply does after the steps, "" for nothing.
func afterSteps(p *plan.Plan) string {
	text := firstBackups(p)
	for _, b := range p.RestoreBackups {
		subject := cmp.Or(words.Some(b.Only), strconv.Quote(b.Block))
		text += " " + plain("Afterwards the same apply backs up "+subject+", so that the restored state is the latest one, which a recovery uses.")
	}
	if len(p.BackupStops) > 0 {
		text += " " + plain("That backup stops "+words.Some(p.BackupStops)+" while it reads the data.")
	}
	if p.AsOf != "" {
		text = plain("The steps read the backups as of "+p.AsOf+".") + " " + text
	}
	for _, l := range p.LaterSchedules {
		text += " " + plain(l.Text)
	}
	if p.Move != nil {
		text += " " + plain(p.Move.Ahead)
	}
	return strings.TrimSpace(text)
}

// firstBackups says which backups follow the steps, "" for none.
func firstBackups(p *plan.Plan) string {
	if len(p.FirstBackups) == 0 {
		return ""
	}
	if p.Creates() {
		return plain("Once all hosts have joined, the same apply backs up " + words.List(words.Quoted(p.FirstBackups)) + ".")
	}
	if p.Recovery == nil {
		return plain("Once the data are back, the same apply backs up " + words.List(words.Quoted(p.FirstBackups)) + ".")
	}
	if !p.Recovery.MakesCluster() {
		return plain("After the recovery, the same apply backs up " + words.List(words.Quoted(p.FirstBackups)) + ".")
	}
	return plain(fmt.Sprintf("Once the services run, the same apply makes the first %s of the new cluster: %s.",
		words.Plural(len(p.FirstBackups), "backup", "backups"), words.List(words.Quoted(p.FirstBackups))))
}
