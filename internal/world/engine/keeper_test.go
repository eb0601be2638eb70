package engine

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/state"
)

// withVolume returns a container whose one anonymous volume is named by a digit.
func withVolume(id, digit string, labels map[string]string) container.Summary {
	return container.Summary{ID: id, Names: []string{"/" + id}, Labels: labels, State: container.StateCreated,
		Mounts: []container.MountPoint{{Type: mount.TypeVolume, Name: strings.Repeat(digit, 64), Destination: "/data"}}}
}

func TestWhichKeepersAreDeleted(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	created, deleted := answer{status: http.StatusCreated, body: `{"Id":"new"}`}, answer{status: http.StatusNoContent}
	oldVolume := "/volumes/" + strings.Repeat("1", 64)
	both := []string{"/containers/old", oldVolume}
	for name, c := range map[string]struct {
		change func(keeper, task *container.Summary, answers map[string]answer)
		want   []string
		fails  bool
	}{
		"after a week": {want: both},
		"within a week": {change: func(keeper, _ *container.Summary, _ map[string]answer) {
			keeper.Created = now.Add(-7*24*time.Hour + time.Minute).Unix()
		}},
		"a service's first": {change: func(keeper, _ *container.Summary, _ map[string]answer) {
			delete(keeper.Labels, expiringVolumeKeeperLabel)
		}},
		"of another service": {change: func(keeper, _ *container.Summary, _ map[string]answer) {
			keeper.Labels = map[string]string{state.HolderLabel: volumeKeeperLabelPrefix + "blog", expiringVolumeKeeperLabel: "blog"}
		}},
		"somebody has started it": {change: func(keeper, _ *container.Summary, _ map[string]answer) { keeper.State = container.StateExited }},
		"no newer volume is kept": {change: func(_, task *container.Summary, _ map[string]answer) { task.Mounts = nil }},
		"the new keeper fails": {fails: true, change: func(_, _ *container.Summary, answers map[string]answer) {
			answers["POST /containers/create"] = answer{status: http.StatusInternalServerError, body: `{"message":"no space left"}`}
		}},
		"another container mounts its volume": {want: both, change: func(_, _ *container.Summary, answers map[string]answer) {
			answers["DELETE "+oldVolume] = answer{status: http.StatusConflict, body: `{"message":"volume is in use"}`}
		}},
		"it can't be removed": {want: both[:1], fails: true, change: func(_, _ *container.Summary, answers map[string]answer) {
			answers["DELETE /containers/old"] = answer{status: http.StatusInternalServerError, body: `{"message":"device is busy"}`}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			keeper := withVolume("old", "1", map[string]string{state.HolderLabel: volumeKeeperLabelPrefix + "shop", expiringVolumeKeeperLabel: "shop"})
			keeper.Created = now.Add(-7*24*time.Hour - time.Minute).Unix()
			task := withVolume("task", "2", map[string]string{labelServiceName: "shop"})
			answers := map[string]answer{"GET /containers/task/json": {status: http.StatusOK, body: `{"Id":"task","HostConfig":{}}`},
				"POST /containers/create": created, "DELETE /containers/old": deleted, "DELETE " + oldVolume: deleted}
			if c.change != nil {
				c.change(&keeper, &task, answers)
			}
			list, err := json.Marshal([]container.Summary{keeper, task})
			if err != nil {
				t.Fatal(err)
			}
			answers["GET /containers/json"] = answer{status: http.StatusOK, body: string(list)}
			r := newReplay(t, "1.41", answers)
			if _, err := r.client().PreserveAnonymousVolumes(t.Context(), []string{"shop"}, now); (err != nil) != c.fails {
				t.Errorf("the error is %v", err)
			}
			var got []string
			for _, request := range r.asked {
				if path, isDelete := strings.CutPrefix(request, "DELETE /v1.41"); isDelete {
					got = append(got, path) // with its query, so that neither force nor v passes
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("deleted %q, want %q", got, c.want)
			}
		})
	}
}
