package state

import (
	"strings"
	"testing"
)

func TestAsideAdvice(t *testing.T) {
	counted, uncounted := SetAside{DataOf: "/a", Bytes: 300e6}, SetAside{DataOf: "/b"}
	for want, asides := range map[string][]SetAside{"set 600 MB aside": {counted, counted}, "set at least 300 MB aside": {counted, uncounted}, "set data aside": {uncounted}} {
		if got := WithSetAsideCleanupAdvice("Free space.", asides); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	if got := WithSetAsideCleanupAdvice("Free space.", []SetAside{{DataOf: "/a", Unfinished: true}}); got != "Free space." {
		t.Errorf("the advice is to delete the data of an unfinished restore: %s", got)
	}
}
