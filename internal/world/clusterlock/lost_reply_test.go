package clusterlock

import (
	"context"
	"testing"
	"testing/synctest"
)

// twoManagers is a label whose first manager writes and loses its reply, so that the second one is asked, too.
type twoManagers struct {
	*label
	between func()
}

func (m twoManagers) Change(ctx context.Context, change func(string) (string, bool)) error {
	_ = m.label.Change(ctx, change)
	m.between()
	return m.label.Change(ctx, change)
}

func TestARepeatedClaimKeepsItsNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := Take(t.Context(), twoManagers{&label{}, func() {}}, Options{Nonce: "one", Above: 7})
		if err != nil {
			t.Fatal(err)
		}
		defer h.Leave()
		if h.Number() != 8 {
			t.Errorf("number %d", h.Number())
		}
	})
}

func TestARepeatedEndKeepsTheNextLock(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *Held, Place){
		"release": func(t *testing.T, h *Held, at Place) {
			h.at = at
			if err := h.Release(t.Context()); err != nil {
				t.Error(err)
			}
		},
		"force-unlock": func(t *testing.T, h *Held, at Place) {
			if ended, err := ForceUnlock(t.Context(), at, h.Number()); err != nil || ended == nil || ended.Owner != "one" {
				t.Errorf("it reports the end of %+v: %v", ended, err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &label{}
				one := take(t, l, "one", 0)
				one.Leave()
				var two *Held
				end(t, one, twoManagers{l, func() { two = take(t, l, "two", 0) }})
				defer two.Leave()
				if holder := Holder(l.value); holder == nil || holder.Owner != "two" {
					t.Errorf("the holder is %+v", holder)
				}
			})
		})
	}
}
