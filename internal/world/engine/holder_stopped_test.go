package engine

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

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
	for name, c := range map[string]struct {
		start     answer
		wantTries int
		wantErr   error
	}{
		"pruned twice":  {marked, 3, nil},
		"always pruned": {answer{status: marked.status, body: marked.body}, maxPrunedHolders, ErrNoHolder},
		"no runtime":    {answer{status: http.StatusInternalServerError, body: `{"message":"no runtime"}`}, maxFailedHolders, ErrNoHolder},
	} {
		t.Run(name, func(t *testing.T) {
			task := container.Summary{ID: "task", Image: "shop", ImageID: "i1", State: container.StateRunning,
				Labels: map[string]string{labelServiceName: "shop"}}
			r := newReplay(t, "1.41", map[string]answer{
				"GET /containers/json":       containerList(t, task),
				"GET /images/shop/json":      {status: http.StatusOK, body: `{"Id":"i1"}`},
				"POST /containers/create":    {status: http.StatusCreated, body: `{"Id":"new"}`},
				"POST /containers/new/start": c.start,
				"GET /containers/new/json":   {status: http.StatusOK, body: `{"State":{"Running":true},"Config":{}}`},
			})
			sleep := func() (state.Program, error) { return state.Program{Name: "sleep"}, nil }
			err := r.client().ProtectFromPrune(t.Context(), sleep, PruneProtection{EachService: true})
			tries := lists.Count(r.asked, func(line string) bool { return strings.Contains(line, "/containers/new/start") })
			if !errors.Is(err, c.wantErr) || tries != c.wantTries {
				t.Errorf("after %d tries the error is %v", tries, err)
			}
		})
	}
}

func TestAStoppedContainerKeepsItsHolder(t *testing.T) {
	owner := state.PlaceholderContainerOwner{PermanentlyStoppedContainer: "cache"}
	holder := container.Summary{ID: "h", Labels: map[string]string{state.HolderLabel: holderLabelValue(owner)}}
	for status, wantsRemoval := range map[string]bool{container.StateExited: false, container.StateRunning: true, "removed": true} {
		list := []container.Summary{holder}
		if status != "removed" {
			list = append(list, container.Summary{ID: "c", Names: []string{"/cache"}, State: status})
		}
		r := newReplay(t, "1.41", map[string]answer{
			"GET /containers/json":   containerList(t, list...),
			"GET /containers/h/json": {status: http.StatusOK, body: `{"Id":"h","Config":{"Labels":{"io.requeen.holder":"x"}}}`},
			"DELETE /containers/h":   {status: http.StatusNoContent},
		})
		owners, err := r.client().PruneProtectionOwners(t.Context())
		if err == nil {
			err = r.client().ReleasePruneProtection(t.Context(), owners)
		}
		isRemoved := slices.ContainsFunc(r.asked, func(line string) bool { return strings.HasPrefix(line, "DELETE ") })
		if err != nil || isRemoved != wantsRemoval {
			t.Errorf("the container is %s, and its holder is removed: %t, with the error %v", status, isRemoved, err)
		}
	}
}
