package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// Observation is the file that a plan is made from instead of a look.
type Observation struct {
	File string
	At   time.Time // of the look
	Now  time.Time // when it is planned from
}

// Line is the observation for a program.
func (o Observation) Line() ObservationLine {
	return ObservationLine{line(LineObservation, o.Now), o.File, o.At.UTC(), int64(o.Now.Sub(o.At) / time.Second)}
}

// Observation says from what a plan is made and how old that is.
func (s Screen) Observation(o Observation) {
	age := words.Age(o.Now, o.At) + " old"
	if o.At.After(o.Now) {
		age = "which is in the future: the clocks differ"
	}
	s.labelled("", "Observation", fmt.Sprintf("%s, from %s, %s. requeen contacted no host; apply checks the plan against the hosts before it changes anything.", o.File, stamp(o.At), age))
}
