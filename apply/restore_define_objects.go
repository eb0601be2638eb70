package apply

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func guardObjects(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change { return nil })
}

func bringBack(ctx context.Context, t *task) error {
	back := ObjectsBack{Repository: t.step.Repository, ObjectsBack: *t.step.Objects}
	total := len(back.Objects)
	return t.tellSwarm(ctx, "Bringing "+words.Count(total, back.Kind, back.Kind+"s")+" back", func(ctx context.Context) error {
		back.Shape = t.shape()
		var taken *NameTakenError
		refused := t.Objects.BringBack(ctx, back, func(done int) {
			if total > 1 {
				t.emit(Event{Type: StepProgress, Text: fmt.Sprintf("%d of %d %ss are there", done, total, back.Kind)})
			}
		})
		if errors.As(refused, &taken) {
			return nameTaken(t.step, taken)
		}
		return refused
	})
}

// broughtBack says what the effect has proved: it ends without an error only where all is there.
func broughtBack(_ context.Context, t *task) (string, error) {
	o := t.step.Objects
	for _, object := range o.Objects {
		if object.Home != "" {
			t.services.tied = append(t.services.tied, object.Name)
		}
	}
	if t.step.Kind == plan.UpdateService {
		return fmt.Sprintf("%s is as in backup %s", o.Objects[0].Name, o.Backup), nil
	}
	return words.Count(len(o.Objects), o.Kind+" is there", o.Kind+"s are there"), nil
}

// objectsPayload refuses a step that does not say what it brings back.
func objectsPayload(s plan.Step) error {
	if o := s.Objects; o == nil || o.Backup == "" || len(o.Objects) == 0 || s.Repository == "" {
		return fmt.Errorf("step %d (%s %s) does not say what it brings back", s.ID, s.Kind, s.Node)
	}
	return applicationsPayload(s)
}

// nameTaken is the failure of a step whose names are taken.
func nameTaken(s plan.Step, err *NameTakenError) error {
	return &StaleError{Step: s.ID, Node: s.Node, Closed: true, Begun: true, Changes: []plan.Change{change(plan.SwarmChanged, "", "%s", err.Text)}}
}
