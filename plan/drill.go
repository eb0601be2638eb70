package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// NewestDrill is the last drill of a block's backups, with the backup's ID; nil where there was none. With
// whole it is the last in which one came back whole. A drill in the future was dated by a wrong clock, and
// counts for nothing.
func NewestDrill(st *state.State, block string, now time.Time, whole bool) (newest *state.Drill, id string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Checked == nil || b.Checked.Drill == nil {
				continue
			}
			if d := b.Checked.Drill; (d.Whole() || !whole) && !d.At.After(now) && (newest == nil || d.At.After(newest.At)) {
				newest, id = d, b.ID
			}
		}
	}
	return newest, id
}

// drillsOn is the node that boots the backup which is made now, "" where no drill is due; why is a clause.
func (p *planner) drillsOn(n *cluster.Need) (node, why string) {
	d := n.Block.Drill
	if d == nil {
		return "", ""
	}
	last, _ := NewestDrill(p.cluster.Observed, n.Block.Name, p.in.Now, true)
	if last == nil {
		return d.On, fmt.Sprintf("no %q backup has been test-booted yet", n.Block.Name)
	}
	if age := p.in.Now.Sub(last.At); age >= d.Every {
		return d.On, fmt.Sprintf("the last drill was %s ago, and one is due every %s", words.Span(age), words.Span(d.Every))
	}
	return "", ""
}

// drillCommands are the commands that judge a block's data in a drill on a node.
func drillCommands(b schema.Backup, node string) (list []DataCommand) {
	for _, d := range b.Data {
		if len(d.Drill) > 0 {
			list = append(list, DataCommand{Source: d.ID(), Node: node, Args: slices.Clone(d.Drill), TimeoutSeconds: seconds(d.Timeout)})
		}
	}
	return list
}

// judgedWords say what a drill does with a block's data, as a further sentence; "" where it has none.
func judgedWords(n *cluster.Need, commands []DataCommand) string {
	if len(n.Sources) == 0 {
		return ""
	}
	text := ". Its application data is unpacked there, too"
	for _, c := range commands {
		text += fmt.Sprintf("; %q checks %s", strings.Join(c.Args, " "), c.Source)
	}
	return text
}

// bootedWords say of a backup that is restored whether an engine has booted it before.
func bootedWords(b *state.Backup, now time.Time) string {
	if b.Checked == nil || b.Checked.Drill == nil || b.Checked.Drill.Untried != "" {
		return "No drill has tested this backup yet"
	}
	d := b.Checked.Drill
	if !d.Whole() {
		return fmt.Sprintf("This backup failed its drill %s ago: %s", words.Span(max(now.Sub(d.At), 0)), words.Clause(d.Problem))
	}
	return fmt.Sprintf("This backup passed a drill %s ago, with engine %s", words.Span(max(now.Sub(d.At), 0)), d.EngineVersion)
}
