package operation

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// RepositorySizes are measured once an hour, because that lists every object, and a bucket bills for it.
type RepositorySizes struct {
	measuredAt time.Time
	byName     map[string]*state.Usage
}

func (r *RepositorySizes) isDue(now time.Time) bool { return now.Sub(r.measuredAt) >= time.Hour }

// update notes the sizes of a state in which they were due, and adds the noted ones to any other.
func (r *RepositorySizes) update(st *state.State, now time.Time) {
	if r.isDue(now) {
		r.measuredAt, r.byName = now, map[string]*state.Usage{}
		for _, repository := range st.Repositories {
			r.byName[repository.Name] = repository.Usage
		}
	}
	for i := range st.Repositories {
		st.Repositories[i].Usage = r.byName[st.Repositories[i].Name]
	}
}
