package backup_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// slowNodes takes a second for the data of each node, and a minute for those of w1.
type slowNodes struct {
	*applytest.Process
	began   time.Time
	lastEnd atomic.Int64 // of the quick ones
}

func (s *slowNodes) StoreData(ctx context.Context, r ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	if r.Source.Node == "w1" {
		time.Sleep(time.Minute)
	} else {
		time.Sleep(time.Second)
		s.lastEnd.Store(int64(time.Since(s.began)))
	}
	return s.Process.StoreData(ctx, r, progress)
}

func TestMemoryDecidesHowManyNodesAreRead(t *testing.T) {
	for atOnce, want := range map[int]time.Duration{0: 6 * time.Second, 4: 2 * time.Second, 100: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w, p := runtest.WithData(nil)
			w.NodesAtOnce = atOnce
			reading := p.Steps[1].Data
			reading.Sources = nil
			for i := 1; i <= 7; i++ {
				node := fmt.Sprint("w", i)
				w.AddWorker(node)
				reading.Sources = append(reading.Sources, document.DataSource{Kind: "volume", Name: node, Node: node, Volume: "local", TimeoutSeconds: 600})
			}
			nodes := &slowNodes{Process: w.Process(), began: time.Now()}
			through := nodes.Ports()
			through.Data = nodes
			if _, err := apply.Start(t.Context(), through, runtest.Request(p, t.TempDir())); err != nil {
				t.Fatal(err)
			}
			if have := time.Duration(nodes.lastEnd.Load()); have != want {
				t.Errorf("with memory for %d nodes, six quick ones beside a slow one took %s, want %s", atOnce, have, want)
			}
		})
	}
}

// slowChecks takes a second to check the earlier data of each node.
type slowChecks struct {
	*applytest.Process
	began   time.Time
	lastEnd atomic.Int64
}

func (s *slowChecks) ReadShare(context.Context, string, string, func(ports.StoreProgress)) error {
	time.Sleep(time.Second)
	s.lastEnd.Store(int64(time.Since(s.began)))
	return nil
}

func TestEarlierDataOfSeveralNodesIsCheckedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := runtest.WithData(nil)
		reading := p.Steps[1].Data
		reading.Sources = nil
		for i := 1; i <= 8; i++ {
			node := fmt.Sprint("w", i)
			w.AddWorker(node)
			reading.Sources = append(reading.Sources, document.DataSource{
				Kind: "volume", Name: node, Node: node, Volume: "local", TimeoutSeconds: 600, Incremental: true,
			})
		}
		checks := &slowChecks{Process: w.Process(), began: time.Now()}
		through := checks.Ports()
		through.Data = checks
		if _, err := apply.Start(t.Context(), through, runtest.Request(p, t.TempDir())); err != nil {
			t.Fatal(err)
		}
		if have := time.Duration(checks.lastEnd.Load()); have != time.Second {
			t.Errorf("the checks of eight nodes took %s, want 1s", have)
		}
	})
}
