package engine

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func containerList(t *testing.T, list ...container.Summary) answer {
	t.Helper()
	text, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	return answer{status: http.StatusOK, body: string(text)}
}

func TestAHolderIsStartedAgainAfterAPrune(t *testing.T) {
	started := answer{status: http.StatusNoContent}
	gone := answer{status: http.StatusNotFound, body: `{"message":"No such container"}`, next: &started}
	marked := answer{status: http.StatusConflict, body: `{"message":"container is marked for removal"}`, next: &gone}
	broken := answer{status: http.StatusInternalServerError, body: `{"message":"no runtime"}`}
	for name, c := range map[string]struct {
		start     answer
		wantTries int
		isFatal   bool
		task      string
	}{
		"pruned twice":                 {marked, 3, false, container.StateRunning},
		"always pruned":                {answer{status: marked.status, body: marked.body}, maxPrunedHolders, true, container.StateRunning},
		"no runtime":                   {broken, maxFailedHolders, true, container.StateRunning},
		"no runtime for an ended task": {broken, maxFailedHolders, false, container.StateExited},
	} {
		t.Run(name, func(t *testing.T) {
			task := container.Summary{ID: "task", Image: "shop", ImageID: "i1", State: c.task,
				Labels: map[string]string{labelServiceName: "shop"}}
			r := newReplay(t, "1.41", map[string]answer{
				"GET /containers/json":       containerList(t, task),
				"GET /images/shop/json":      {status: http.StatusOK, body: `{"Id":"i1"}`},
				"POST /containers/create":    {status: http.StatusCreated, body: `{"Id":"new"}`},
				"POST /containers/new/start": c.start,
				"GET /containers/new/json":   {status: http.StatusOK, body: `{"State":{"Running":true},"Config":{}}`},
			})
			sleep := func() (state.Program, error) { return state.Program{Name: "sleep"}, nil }
			owner := state.PlaceholderContainerOwner{TemporarilyStoppedService: "shop"}
			err := r.client().ProtectFromPrune(t.Context(), sleep, PruneProtection{Owner: owner})
			tries := lists.Count(r.asked, func(line string) bool { return strings.Contains(line, "/containers/new/start") })
			if errors.Is(err, ErrNoHolder) != c.isFatal || (err == nil) != (c.start.next != nil) || tries != c.wantTries {
				t.Errorf("after %d tries the error is %v", tries, err)
			}
		})
	}
}

func TestAHolderStaysWhileItIsNeeded(t *testing.T) {
	stopped := state.PlaceholderContainerOwner{PermanentlyStoppedContainer: "cache"}
	interrupted := state.PlaceholderContainerOwner{InterruptedContainer: "cache"}
	abandoned := state.PlaceholderContainerOwner{AbandonedMoveID: "m"}
	data := []container.MountPoint{{Type: mount.TypeVolume, Name: "data"}}
	holderOf := func(id string, owner state.PlaceholderContainerOwner) container.Summary {
		return container.Summary{ID: id, State: container.StateRunning, Mounts: data,
			Labels: map[string]string{state.HolderLabel: holderLabelValue(owner)}}
	}
	user := func(name, status string) container.Summary {
		return container.Summary{ID: "c", Names: []string{"/" + name}, State: status, Mounts: data}
	}
	unrelated := container.Summary{ID: "u", Names: []string{"/unrelated"}, State: container.StateRunning}
	for name, c := range map[string]struct {
		owner state.PlaceholderContainerOwner
		other container.Summary
		stays bool
	}{
		"stopped":                          {stopped, user("cache", container.StateExited), true},
		"stopped and started":              {stopped, user("cache", container.StateRunning), false},
		"stopped and removed":              {stopped, unrelated, false},
		"interrupted":                      {interrupted, user("cache", container.StateExited), true},
		"interrupted and started":          {interrupted, user("cache", container.StateRunning), false},
		"interrupted and pruned":           {interrupted, unrelated, true},
		"interrupted and replaced":         {interrupted, user("cache2", container.StateRunning), false},
		"interrupted and left stopped":     {interrupted, holderOf("s", stopped), false},
		"abandoned":                        {abandoned, unrelated, true},
		"abandoned and held for a restore": {abandoned, holderOf("r", state.PlaceholderContainerOwner{RestoreID: "r"}), true},
		"abandoned and moved again":        {abandoned, user("cache", container.StateRunning), false},
	} {
		r := newReplay(t, "1.41", map[string]answer{
			"GET /containers/json":   containerList(t, holderOf("h", c.owner), c.other),
			"GET /containers/h/json": {status: http.StatusOK, body: `{"Id":"h","Config":{"Labels":{"io.requeen.holder":"x"}}}`},
			"DELETE /containers/h":   {status: http.StatusNoContent},
		})
		err := r.client().ReleasePruneProtection(t.Context(), []state.PlaceholderContainerOwner{c.owner})
		isRemoved := slices.ContainsFunc(r.asked, func(line string) bool { return strings.HasPrefix(line, "DELETE ") })
		if err != nil || isRemoved == c.stays {
			t.Errorf("%s: the holder is removed: %t, with the error %v", name, isRemoved, err)
		}
	}
}
