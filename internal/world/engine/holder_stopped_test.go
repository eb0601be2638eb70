package engine

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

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

// A schedule that runs 682e5215 removes a service's holder by its name.
func TestTheNameOfAServicesHolder(t *testing.T) {
	created := answer{status: http.StatusCreated, body: `{"Id":"new"}`}
	taken := answer{status: http.StatusConflict, body: `{"message":"the name is in use"}`, next: &created}
	for name, c := range map[string]struct {
		create answer
		want   string // the new holder's name
	}{
		"the first":     {created, `requeen-holder-image-shop`},
		"a further one": {taken, `requeen-holder-shop-\w{8}`},
	} {
		t.Run(name, func(t *testing.T) {
			task := container.Summary{ID: "task", Image: "shop", ImageID: "i1", Labels: map[string]string{labelServiceName: "shop"}}
			r := newReplay(t, "1.41", map[string]answer{
				"GET /containers/json":       containerList(t, task),
				"GET /images/shop/json":      {status: http.StatusOK, body: `{"Id":"i1"}`},
				"POST /containers/create":    c.create,
				"POST /containers/new/start": {status: http.StatusNoContent},
				"GET /containers/new/json":   {status: http.StatusOK, body: `{"State":{"Running":true}}`},
			})
			sleep := func() (state.Program, error) { return state.Program{Name: "sleep"}, nil }
			if err := r.client().ProtectFromPrune(t.Context(), sleep, PruneProtection{Owner: state.PlaceholderContainerOwner{TemporarilyStoppedService: "shop"}}); err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(r.asked, regexp.MustCompile("name="+c.want+"$").MatchString) {
				t.Errorf("want %s in %q", c.want, r.asked)
			}
			if slices.ContainsFunc(r.asked, func(line string) bool { return strings.Contains(line, "/containers/requeen-holder-") }) {
				t.Errorf("another holder was touched: %q", r.asked)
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
