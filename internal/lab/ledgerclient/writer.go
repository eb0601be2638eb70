package ledgerclient

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	writeInterval = 100 * time.Millisecond
	writeTimeout  = 3 * time.Minute
)

// Writer inserts numbered rows on every node where the database answers. If the database starts on an empty volume,
// the rows are therefore split between two copies, and Verify fails.
type Writer struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	counter atomic.Int64

	mu           sync.Mutex
	acknowledged []write
}

type write struct {
	number int64
	node   lab.Node
	at     time.Time
}

// StartWriter writes until Stop is called. The table must be empty.
func StartWriter(ctx context.Context, nodes []lab.Node) *Writer {
	ctx, cancel := context.WithCancel(ctx)
	w := &Writer{cancel: cancel}
	for _, node := range nodes {
		w.running.Go(func() {
			for tick := time.Tick(writeInterval); ctx.Err() == nil; <-tick {
				w.writeUntilError(ctx, node)
			}
		})
	}
	return w
}

// Stop ends the writing.
func (w *Writer) Stop() {
	w.cancel()
	w.running.Wait()
}

func (w *Writer) writeUntilError(ctx context.Context, node lab.Node) {
	s, err := connect(ctx, node.Address)
	if err != nil {
		return
	}
	defer s.close()
	for tick := time.Tick(writeInterval); ctx.Err() == nil; <-tick {
		number := w.counter.Add(1)
		if _, err := s.query(fmt.Sprintf("insert into entries values (%d)", number)); err != nil {
			return
		}
		w.mu.Lock()
		w.acknowledged = append(w.acknowledged, write{number, node, time.Now()})
		w.mu.Unlock()
	}
}

func (w *Writer) writes() []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acknowledged)
}

// awaitWrite waits for one more acknowledged write, and returns all so far.
func (w *Writer) awaitWrite(ctx context.Context) (writes []write, err error) {
	before := len(w.writes())
	err = lab.WaitFor(ctx, writeTimeout, "the database to acknowledge a write", func() (bool, error) {
		writes = w.writes()
		return len(writes) > before, nil
	})
	return writes, err
}

// Verify waits until the database accepts a write, and fails unless it has every acknowledged row.
func (w *Writer) Verify(ctx context.Context) error {
	writes, err := w.awaitWrite(ctx)
	if err != nil {
		return err
	}
	node := writes[len(writes)-1].node
	s, err := connect(ctx, node.Address)
	if err != nil {
		return err
	}
	defer s.close()
	rows, err := s.query("select n from entries")
	if err != nil {
		return err
	}
	slices.Sort(rows)
	for _, write := range writes {
		if _, isStored := slices.BinarySearch(rows, strconv.FormatInt(write.number, 10)); !isStored {
			return fmt.Errorf("the database on %s lacks row %d, which %s acknowledged at %s",
				node.Name, write.number, write.node.Name, write.at.Format(time.TimeOnly))
		}
	}
	return nil
}

// Downtime runs an action, and returns the longest gap between the writes from before its start until after its end.
func (w *Writer) Downtime(ctx context.Context, action func() error) (time.Duration, error) {
	before, err := w.awaitWrite(ctx)
	if err != nil {
		return 0, err
	}
	if err := action(); err != nil {
		return 0, err
	}
	writes, err := w.awaitWrite(ctx)
	if err != nil {
		return 0, err
	}
	var longest time.Duration
	for i := len(before); i < len(writes); i++ {
		longest = max(longest, writes[i].at.Sub(writes[i-1].at))
	}
	return longest, nil
}
