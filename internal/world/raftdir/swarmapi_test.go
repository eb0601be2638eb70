package raftdir_test

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/world/engine"
)

// swarmAPI answers what a service's rest asks of an engine's API out of a store that the
// swarm's own code works on: what becomes of tasks is not for a fake to say.
type swarmAPI struct {
	t     *testing.T
	store *store.MemoryStore
}

func newSwarmAPI(t *testing.T) *swarmAPI {
	s := store.NewMemoryStore(nil)
	t.Cleanup(func() { _ = s.Close() })
	return &swarmAPI{t: t, store: s}
}

// client speaks to it as to any engine.
func (a *swarmAPI) client() *engine.Client {
	a.t.Helper()
	dir, err := os.MkdirTemp("", "rq")
	must(a.t, err)
	a.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	listener, err := net.Listen("unix", socket)
	must(a.t, err)
	server := httptest.NewUnstartedServer(a)
	server.Listener = listener
	server.Start()
	a.t.Cleanup(server.Close)
	c, err := engine.New(func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "unix", socket) })
	must(a.t, err)
	a.t.Cleanup(func() { _ = c.Close() })
	return c
}

// spoken is as much of a service's spec as the tests have of one, in the API's words.
type spoken struct {
	Name         string
	Labels       map[string]string
	TaskTemplate struct{ ContainerSpec struct{ Image string } }
	Mode         struct{ Replicated struct{ Replicas uint64 } }
}

func speak(s *api.ServiceSpec) *spoken {
	out := &spoken{Name: s.Annotations.Name, Labels: s.Annotations.Labels}
	out.TaskTemplate.ContainerSpec.Image = s.Task.GetContainer().Image
	out.Mode.Replicated.Replicas = s.GetReplicated().Replicas
	return out
}

func (s *spoken) spec() *api.ServiceSpec {
	return &api.ServiceSpec{Annotations: api.Annotations{Name: s.Name, Labels: s.Labels},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: s.TaskTemplate.ContainerSpec.Image}}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: s.Mode.Replicated.Replicas}}}
}

type spokenService struct {
	ID   string
	Spec *spoken
}

type spokenTask struct {
	ID, ServiceID, NodeID, DesiredState string
	Status                              struct{ State string }
}

type spokenNode struct {
	ID          string
	Description struct{ Hostname string }
	Status      struct{ State string }
}

func (a *swarmAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Api-Version", "1.41")
	var out any = struct{}{}
	var err error
	switch at := r.URL.Path[strings.Index(r.URL.Path[1:], "/")+1:]; {
	case strings.HasSuffix(r.URL.Path, "_ping"):
		return
	case strings.HasSuffix(at, "/update"):
		err = a.update(r, path.Base(path.Dir(at)))
	case at == "/services":
		out = a.services()
	case at == "/tasks":
		out = a.tasks()
	case at == "/nodes":
		out = a.nodes()
	default:
		err = errors.New("nobody was to ask for " + r.URL.Path)
		a.t.Error(err)
	}
	if err != nil {
		http.Error(w, `{"message": "`+err.Error()+`"}`, http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(out)
}

func (a *swarmAPI) update(r *http.Request, id string) error {
	var s spoken
	if err := json.NewDecoder(r.Body).Decode(&s); err != nil {
		return err
	}
	return a.store.Update(func(tx store.Tx) error {
		next := store.GetService(tx, id).Copy()
		next.Spec = *s.spec()
		return store.UpdateService(tx, next)
	})
}

func (a *swarmAPI) services() []spokenService {
	list := []spokenService{}
	a.store.View(func(tx store.ReadTx) {
		all, _ := store.FindServices(tx, store.All)
		for _, s := range all {
			list = append(list, spokenService{ID: s.ID, Spec: speak(&s.Spec)})
		}
	})
	return list
}

func (a *swarmAPI) tasks() []spokenTask {
	list := []spokenTask{}
	a.store.View(func(tx store.ReadTx) {
		all, _ := store.FindTasks(tx, store.All)
		for _, t := range all {
			one := spokenTask{ID: t.ID, ServiceID: t.ServiceID, NodeID: t.NodeID, DesiredState: strings.ToLower(t.DesiredState.String())}
			one.Status.State = strings.ToLower(t.Status.State.String())
			list = append(list, one)
		}
	})
	return list
}

func (a *swarmAPI) nodes() []spokenNode {
	list := []spokenNode{}
	a.store.View(func(tx store.ReadTx) {
		all, _ := store.FindNodes(tx, store.All)
		for _, n := range all {
			one := spokenNode{ID: n.ID}
			one.Description.Hostname = n.Spec.Annotations.Name
			one.Status.State = strings.ToLower(n.Status.State.String())
			list = append(list, one)
		}
	})
	return list
}

// eventually waits for what the swarm's own loops bring about.
func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !is(); {
		if time.Now().After(end) {
			t.Fatalf("%s: it did not come to that", what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}
