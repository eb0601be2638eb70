package repository

import (
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// inTurns is a store that waits for its turn before each operation.
type inTurns struct {
	store.Store
	ask chan<- chan struct{}
}

func (s inTurns) wait() {
	turn := make(chan struct{})
	s.ask <- turn
	<-turn
}

func (s inTurns) Create(ctx context.Context, key string) (store.Writer, error) {
	w, err := s.Store.Create(ctx, key)
	return inTurnsWriter{w, s}, err
}

func (s inTurns) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	s.wait()
	return s.Store.Open(ctx, key)
}

func (s inTurns) List(ctx context.Context, prefix string) ([]store.Object, error) {
	s.wait()
	return s.Store.List(ctx, prefix)
}

func (s inTurns) Remove(ctx context.Context, key string) error {
	s.wait()
	return s.Store.Remove(ctx, key)
}

func (s inTurns) CreateOnce(ctx context.Context, key string, data []byte) error {
	s.wait()
	return s.Store.CreateOnce(ctx, key, data)
}

// inTurnsWriter makes its object in its turn: nothing is seen of it before.
type inTurnsWriter struct {
	store.Writer
	s inTurns
}

func (w inTurnsWriter) Commit() error {
	w.s.wait()
	return w.Writer.Commit()
}

// interleaved runs all at once, an operation of one of them at a time, in an order that the seed gives.
func interleaved(seed uint64, over store.Store, all ...func(store.Store)) {
	order := rand.New(rand.NewPCG(seed, 0))
	asks, waiting := make([]chan chan struct{}, len(all)), make([]chan struct{}, len(all))
	for i, run := range all {
		asks[i] = make(chan chan struct{})
		go func() {
			defer close(asks[i])
			run(inTurns{over, asks[i]})
		}()
		waiting[i] = <-asks[i]
	}
	for {
		var can []int
		for i, turn := range waiting {
			if turn != nil {
				can = append(can, i)
			}
		}
		if len(can) == 0 {
			return
		}
		i := can[order.IntN(len(can))]
		close(waiting[i])
		waiting[i] = <-asks[i] // nil once it has ended
	}
}

// aged is a storage an hour later.
type aged struct {
	store.Store
	had string // the keys of what it had then
}

func anHourLater(t *testing.T, s store.Store) store.Store {
	t.Helper()
	return aged{s, storetest.Keys(t, s, "prod/")}
}

func (s aged) List(ctx context.Context, prefix string) ([]store.Object, error) {
	there, err := s.Store.List(ctx, prefix)
	for i, o := range there {
		if strings.Contains(s.had, o.Key) {
			there[i].Modified = o.Modified.Add(-time.Hour)
		}
	}
	return there, err
}

// TestNobodysResultIsLost: two people and a schedule look at one backup and note what they have found in the same
// moment, in whatever order their storage does it, and though their clocks are hours apart.
func TestNobodysResultIsLost(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for kind, open := range map[string]func(wait.Clock) store.Store{
		"a directory": func(wait.Clock) store.Store { return file.Open(storetest.At(t, "file://"+t.TempDir()+"/nas")) },
		"a bucket":    func(wait.Clock) store.Store { return newMemoryStore("") },
		"a bucket that keeps what it has": func(c wait.Clock) store.Store {
			return &storetest.RetentionStore{Store: newMemoryStore(""), Clock: c, RetainedUntil: map[string]time.Time{}}
		},
	} {
		for seed := range uint64(rounds(40)) {
			f := &storetest.FakeTime{Now: at}
			r, err := Open(ctx, Options{Name: "nas", URL: "file://" + t.TempDir(), Cluster: "prod", Plaintext: true})
			if err != nil {
				t.Fatal(err)
			}
			r.clock, r.store = f.Clock(), open(f.Clock())
			store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x")})
			damage := state.Drill{At: at.Add(-time.Hour), Node: "here", Problem: "swarm.tar is damaged", Damaged: true}
			if err := r.RecordDrill(ctx, testID, damage); err != nil {
				t.Fatal(err)
			}
			drill := state.Drill{At: at.Add(2 * time.Minute), Node: "w1", Problem: "node n1 is not in the swarm"}
			if seed%2 == 0 {
				drill = state.Drill{At: drill.At, Node: "w1"}
			}
			looks := []func(r *Repository) error{
				func(r *Repository) error {
					return r.RecordChecked(ctx, testID, state.LevelRaft, true, at.Add(time.Minute))
				},
				func(r *Repository) error { return r.RecordDrill(ctx, testID, drill) },
				func(r *Repository) error {
					return r.RecordChecked(ctx, testID, state.LevelPlan, false, at.Add(3*time.Minute))
				},
			}
			if seed%3 == 0 {
				looks = append(looks[:1], looks[2]) // which take the damage back
			}
			var all []func(store.Store)
			for i, look := range looks {
				all = append(all, func(s store.Store) {
					own, late := *r, storetest.FakeTime{Now: at.Add(time.Duration(i) * -time.Hour)}
					own.store, own.clock = s, late.Clock()
					if err := look(&own); err != nil {
						t.Errorf("%s, order %d: %v", kind, seed, err)
					}
				})
			}
			interleaved(seed, r.store, all...)
			b, err := r.GetBackup(ctx, testID)
			if err != nil || b.Checked == nil {
				t.Fatalf("%s, order %d: %+v, %v", kind, seed, b, err)
			}
			c := b.Checked
			drilled := c.Drill != nil && c.Drill.Node == "w1" && c.Drill.Whole() == drill.Whole() && (!drill.Whole() || c.Boot.Equal(drill.At))
			if !b.OpenedAt.Equal(at.Add(time.Minute)) || !c.Plan.Equal(at.Add(3*time.Minute)) || len(looks) == 3 && !drilled || len(looks) == 2 && c.Drill != nil {
				t.Fatalf("%s, order %d: opened %s, %+v, %+v", kind, seed, b.OpenedAt, c, c.Drill)
			}
			if _, keeps := r.store.(*storetest.RetentionStore); keeps {
				continue
			}
			r.store = anHourLater(t, r.store)
			if err := r.RecordChecked(ctx, testID, "", true, at.Add(time.Hour)); err != nil {
				t.Fatal(err)
			}
			if left := storetest.Keys(t, r.store, "prod/"); strings.Contains(left, checksPrefix) {
				t.Fatalf("%s, order %d: left %s", kind, seed, left)
			}
		}
	}
}
