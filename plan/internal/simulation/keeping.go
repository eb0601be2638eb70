package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// keeping is where the swarm's state lies while the plan runs, and who is kept from
// starting by it.
type keeping struct {
	raft    map[string]bool // by node name: raft state lies in its place
	fencing map[string]bool // by node name: a declared manager that can be held
	held    map[string]int  // node name -> the step that holds it
	copies  map[string]bool // of cut runs, whole ones, by node name and run
	stored  int             // verified backups, and swarm directories that are whole
	// verified are the backups that count, by repository and block, then by ID.
	verified map[string]map[string]bool
	data     holding
	read     map[string][]string // the sources that the plan has read, by block
}

func newKeeping(c *cluster.Cluster) keeping {
	k := keeping{raft: map[string]bool{}, fencing: map[string]bool{}, held: map[string]int{}, copies: map[string]bool{}, verified: map[string]map[string]bool{},
		data: holding{}, read: map[string][]string{}}
	for _, n := range c.Membership.Nodes {
		name := n.Declared.Name
		k.raft[name] = n.Host.SwarmDir.HasRaft
		k.fencing[name] = n.IsManager() && n.Fenceable()
		if n.Host.SwarmDir.Complete() {
			k.stored++
		}
		for _, r := range n.Host.Runs {
			if r.CopyIntact {
				k.copies[name+"\x00"+r.ID] = true
			}
		}
	}
	for _, r := range c.Observed.Repositories {
		for _, b := range r.Backups {
			if b.Problem == nil && b.Verified != "" && b.Cluster == c.Declared.Cluster.Name {
				k.stored++
			}
		}
	}
	for _, block := range c.Declared.Backups {
		if block.Keep == nil && len(block.Copies) == 0 {
			continue
		}
		for _, name := range block.Places() {
			if r := c.Observed.Repository(name); r != nil {
				k.counting(c.DueBackups, block.Name, r)
			}
		}
	}
	if c.Observed.Swarm != nil {
		k.stored++ // on a manager that answers, declared or not
	}
	return k
}

// counting takes a repository's backups of a block that count.
func (k *keeping) counting(due *cluster.DueBackups, block string, r *state.Repository) {
	// The planner's own now is a moment later, by which one that is dated in the
	// future may count.
	m := due.MeasureFor(block, due.Observed.ObservedAt.Add(time.Hour))
	for i := range r.Backups {
		b := &r.Backups[i]
		if fault, _ := m.Fault(b); fault == "" {
			k.verify(r.Name, block, b.ID)
		}
		if m.Sound(b) {
			k.data.put(r.Name+"\x00"+block, b.ID, contents{stored: b})
		}
	}
}

// remove tells whether a cut run's copy is the last place where the state is known
// to be, and takes it out.
func (k *keeping) remove(node, run string) (last bool) {
	key := node + "\x00" + run
	last = k.copies[key] && len(k.copies) == 1 && k.stored == 0
	delete(k.copies, key)
	return last
}

// verify takes a backup among those that count.
func (k *keeping) verify(repository, block, id string) {
	key := repository + "\x00" + block
	if k.verified[key] == nil {
		k.verified[key] = map[string]bool{}
	}
	k.verified[key][id] = true
}

// made takes the backup of a verify step among those that count.
func (k *keeping) made(s document.Step) {
	id := cmp.Or(s.Run, planMade)
	k.verify(s.Repository, s.Backup, id)
	k.data.put(s.Repository+"\x00"+s.Backup, id, contents{read: k.read[s.Backup]})
}

// planMade is how the backup of a plan's own run is called.
const planMade = "made"

// copied takes a copy among those that count, and tells when there is nothing to copy.
func (k *keeping) copied(s document.Step) error {
	id, from := cmp.Or(s.Copy.ID, planMade), s.Copy.From+"\x00"+s.Backup
	sources, sound := k.data[from][id]
	if !sound {
		return fmt.Errorf("step %d: %s of %s is copied, but %s does not hold it", s.ID, id, s.Backup, s.Copy.From)
	}
	k.stored++
	if k.verified[from][id] {
		k.verify(s.Repository, s.Backup, id)
	}
	k.data.put(s.Repository+"\x00"+s.Backup, id, sources)
	return nil
}

// prune takes out what a step removes, and tells when no verified backup is left.
func (k *keeping) prune(s document.Step) error {
	list := k.verified[s.Repository+"\x00"+s.Backup]
	for _, j := range s.Prune.Remove {
		if list[j.ID] {
			k.stored--
		}
		delete(list, j.ID)
	}
	if len(list) == 0 {
		return fmt.Errorf("step %d: the last verified backup of %s in %s is removed", s.ID, s.Backup, s.Repository)
	}
	return k.data.prune(s)
}

// checkUnfenced tells of a manager that a forced cluster neither fences nor probes:
// it could be a second swarm with the same ID (safety rule 10).
func checkUnfenced(p *document.Plan, membership *cluster.Membership) error {
	if p.Recovery == nil {
		return nil
	}
	for _, s := range p.Steps {
		if s.Kind != document.Init {
			continue
		}
		for _, n := range membership.Managers() {
			name := n.Declared.Name
			named := slices.ContainsFunc(p.Recovery.Unfenced, func(u document.Unfenced) bool { return u.Node == name })
			if name != s.Node && !n.Fenceable() && !named {
				return fmt.Errorf("step %d: %s can't be fenced, and is not probed before %s is forced: two clusters with one ID", s.ID, name, s.Node)
			}
		}
	}
	return nil
}

// holding is which data the sound backups hold, by repository and block, then by ID; of
// whatever epoch they are.
type holding map[string]map[string]contents

// contents are the data of a stored backup, or else the sources that the plan reads for a new one.
type contents struct {
	stored *state.Backup
	read   []string
}

func (c contents) sources() []string {
	if c.stored != nil {
		return cluster.HeldBy(c.stored, nil)
	}
	return c.read
}

func (c contents) has(source string) bool {
	return c.stored != nil && c.stored.HoldsAny(source) || slices.Contains(c.read, source)
}

func (h holding) put(place, id string, sources contents) {
	if h[place] == nil {
		h[place] = map[string]contents{}
	}
	h[place][id] = sources
}

// has reports whether a backup in a place holds anything of a source.
func (h holding) has(place, source string) bool {
	for _, c := range h[place] {
		if c.has(source) {
			return true
		}
	}
	return false
}

// prune takes out what a step removes, and tells when the last backup goes that holds some
// data.
func (h holding) prune(s document.Step) error {
	place := s.Repository + "\x00" + s.Backup
	removed := map[string]bool{}
	for _, j := range s.Prune.Remove {
		for _, id := range h[place][j.ID].sources() {
			removed[id] = true
		}
		delete(h[place], j.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(removed)) {
		if !h.has(place, id) && !slices.Contains(s.Prune.Rules.Forget, id) {
			return fmt.Errorf("step %d: the last backup of %s in %s that holds %s is removed", s.ID, s.Backup, s.Repository, id)
		}
	}
	return nil
}

// reads takes down what a step reads for the backup that the plan makes.
func (k *keeping) reads(s document.Step) {
	for _, d := range s.Data.Sources {
		if d.LeftOut == "" {
			k.read[s.Backup] = append(k.read[s.Backup], d.ID())
		}
	}
}
