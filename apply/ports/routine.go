package ports

import "sync"

// Routine holds the clauses of a step's outcome that only confirm its activity. The short view of a run shows all
// other clauses, so a new warning can't get lost. A nil Routine holds none.
type Routine struct{ clauses sync.Map }

// Mark adds a clause, and returns it.
func (r *Routine) Mark(clause string) string {
	if r != nil {
		r.clauses.Store(clause, true)
	}
	return clause
}

// Has reports whether a clause is marked or empty.
func (r *Routine) Has(clause string) (isMarked bool) {
	if r != nil {
		_, isMarked = r.clauses.Load(clause)
	}
	return isMarked || clause == ""
}
