//go:build lab

package scenario

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// acknowledger writes numbers to the applications, wherever they answer, and notes those that were acknowledged.
type acknowledger struct {
	last         atomic.Int64
	mu           sync.Mutex
	addresses    map[string]bool
	acknowledged map[string][]write // by application
}

// write is a number, with the address of the host that has acknowledged it.
type write struct{ number, address string }

func newAcknowledger() *acknowledger {
	return &acknowledger{addresses: map[string]bool{}, acknowledged: map[string][]write{}}
}

func (w *acknowledger) setHost(address string, isAlive bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.addresses[address] = true; !isAlive {
		delete(w.addresses, address)
	}
}

func (w *acknowledger) hosts() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.addresses))
}

// askAt returns an application's answer on one host, and reports whether it begins as expected.
func (a journalApplication) askAt(ctx context.Context, address, path, prefix string) (string, bool) {
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(address, a.port())+"/cgi-bin/"+path, nil) // the URL is valid
	response, err := client.Do(request)
	if err != nil {
		return "", false
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	rest, isExpected := strings.CutPrefix(string(body), prefix)
	return rest, err == nil && isExpected
}

// ask returns the answer and the address of the first host on which an application answers. Without one both are empty.
func (w *acknowledger) ask(ctx context.Context, a journalApplication, path, prefix string) (answer, address string) {
	for _, address := range w.hosts() {
		if answer, ok := a.askAt(ctx, address, path, prefix); ok {
			return answer, address
		}
	}
	return "", ""
}

// answering returns the addresses of all hosts on which an application answers.
func (w *acknowledger) answering(ctx context.Context, a journalApplication) []string {
	return lists.Filter(w.hosts(), func(address string) bool {
		_, ok := a.askAt(ctx, address, "read", "log ")
		return ok
	})
}

// write writes the next number, and reports whether it was acknowledged.
func (w *acknowledger) write(ctx context.Context, a journalApplication) bool {
	number := strconv.FormatInt(w.last.Add(1), 10)
	_, address := w.ask(ctx, a, "write?"+number, "written")
	if address == "" {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acknowledged[a.name] = append(w.acknowledged[a.name], write{number, address})
	return true
}

// run writes until the context ends.
func (w *acknowledger) run(ctx context.Context) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		for _, a := range journalApplications {
			w.write(ctx, a)
		}
	}
}

// sofar returns the acknowledged writes.
func (w *acknowledger) sofar() map[string][]write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.acknowledged)
}

// forget takes lost writes off the record.
func (w *acknowledger) forget(application string, lost []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acknowledged[application] = lists.Filter(w.acknowledged[application], func(written write) bool { return !slices.Contains(lost, written.number) })
}
