package engine

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func TestHoldersOfLoadedImages(t *testing.T) {
	owner := state.PlaceholderContainerOwner{RestoreID: "r1"}
	holder := container.Summary{ID: "h", Image: "shop:1", ImageID: "i1", State: container.StateRunning,
		Labels: map[string]string{state.HolderLabel: holderLabelValue(owner)}}
	for name, c := range map[string]struct {
		reference   string
		memory      int
		wantCreated int
		wantError   string
	}{
		"a tag that is held":       {"shop:1", 1 << 30, 0, ""},
		"another tag of the image": {"shop:2", 1 << 30, 1, ""},
		"a removed image":          {"gone:1", 1 << 30, 0, "has been removed"},
		"too little memory":        {"shop:2", hostMemoryBytesPerImageHolder, 0, "too little memory"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplay(t, "1.41", map[string]answer{
				"GET /containers/json":       containerList(t, holder),
				"GET /info":                  {status: http.StatusOK, body: fmt.Sprintf(`{"MemTotal":%d}`, c.memory)},
				"GET /images/shop:2/json":    {status: http.StatusOK, body: `{"Id":"i1"}`},
				"GET /images/gone:1/json":    {status: http.StatusNotFound, body: `{"message":"No such image"}`},
				"POST /containers/create":    {status: http.StatusCreated, body: `{"Id":"new"}`},
				"POST /containers/new/start": {status: http.StatusNoContent},
				"GET /containers/new/json":   {status: http.StatusOK, body: `{"State":{"Running":true}}`},
			})
			sleep := func() (state.Program, error) { return state.Program{Name: "sleep"}, nil }
			err := r.client().ProtectFromPrune(t.Context(), sleep, PruneProtection{Owner: owner, UnusedLoadedImageRefs: []string{c.reference}})
			if (err == nil) != (c.wantError == "") || err != nil && !strings.Contains(err.Error(), c.wantError) {
				t.Errorf("got the error %v, want %q", err, c.wantError)
			}
			created := lists.Count(r.asked, func(line string) bool { return strings.Contains(line, "/containers/create") })
			if created != c.wantCreated {
				t.Errorf("created %d holders, want %d: %q", created, c.wantCreated, r.asked)
			}
		})
	}
}
