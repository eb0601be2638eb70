package plantest

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Failures keeps the first states of each kind of failure, so that one mistake
// does not hide the others.
type Failures struct {
	count map[string]int
	Shown map[string][]string
}

func (f *Failures) Add(kind string, where fmt.Stringer, text string) {
	if f.count == nil {
		f.count, f.Shown = map[string]int{}, map[string][]string{}
	}
	f.count[kind]++
	if len(f.Shown[kind]) < 2 {
		f.Shown[kind] = append(f.Shown[kind], where.String()+": "+text)
	}
}

// Take adds what another one has gathered.
func (f *Failures) Take(o *Failures) {
	if f.count == nil {
		f.count, f.Shown = map[string]int{}, map[string][]string{}
	}
	for kind, n := range o.count {
		f.count[kind] += n
		if len(f.Shown[kind]) < 2 {
			f.Shown[kind] = append(f.Shown[kind], o.Shown[kind]...)
		}
	}
}

func (f *Failures) Report(t *testing.T) {
	t.Helper()
	for kind, n := range f.count {
		t.Errorf("%d times: %s\n\t%s", n, kind, strings.Join(f.Shown[kind], "\n\t"))
	}
}

// building turns a failed Build into a failure of its state.
type building struct{ err string }

func (b *building) Helper() {}

func (b *building) Fatalf(format string, args ...any) {
	b.err, _, _ = strings.Cut(fmt.Sprintf(format, args...), "\n")
	panic(b)
}

// Caught runs f and gives what a plan that could not be built said.
func Caught(f func(t Fataler)) (failed string) {
	defer func() {
		if v := recover(); v != nil {
			b, ok := v.(*building)
			if !ok {
				panic(v)
			}
			failed = b.err
		}
	}()
	f(&building{})
	return ""
}

// Torture tries all terms on larger clusters with workers. Without it the seed chooses some.
var Torture = os.Getenv("RQ_TORTURE") != ""
