package status

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// repositorySizes caches the sizes of the repositories for an hour, because measuring lists every object, and a bucket
// bills for that.
type repositorySizes struct {
	measuredAt time.Time
	byName     map[string]*state.Usage
}

func (r *repositorySizes) isDue(now time.Time) bool { return now.Sub(r.measuredAt) >= time.Hour }

// update stores the sizes from an observation for which they were due, and adds the stored ones to any other.
func (r *repositorySizes) update(st *state.State, now time.Time) {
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
