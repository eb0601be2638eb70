package verdict

import "slices"

// WithEditedRemedies returns a copy of the report in which every remedy has been passed through edit, including the remedies
// that Changes returns later.
func (r Report) WithEditedRemedies(edit func(string) string) Report {
	r.Applications, r.Flaws, r.editRemedy = slices.Clone(r.Applications), slices.Clone(r.Flaws), edit
	for i, a := range r.Applications {
		r.Applications[i].Remedy = edit(a.Remedy)
	}
	for i, f := range r.Flaws {
		r.Flaws[i].remedy = edit(f.remedy)
	}
	return r
}

func (r Report) applyRemedyEdit(remedy string) string {
	if r.editRemedy == nil {
		return remedy
	}
	return r.editRemedy(remedy)
}
