package process

import (
	"encoding/json"
	"math"
	"os"
	"strings"
	"testing"
)

func TestGone(t *testing.T) {
	here := This()
	if here.Gone() {
		t.Error("this process is gone")
	}
	if here == (ID{}) {
		return // not to be told on this system
	}
	again, other, far, none := here, here, here, here
	again.Start++ // the PID was given to another
	none.PID = math.MaxInt32
	other.Boot = "another kernel"
	far.PIDNamespace = "another container"
	if !again.Gone() || !none.Gone() || other.Gone() || far.Gone() || (ID{}).Gone() {
		t.Error(again.Gone(), none.Gone(), other.Gone(), far.Gone())
	}
	data, err := json.Marshal(here)
	if err != nil {
		t.Fatal(err)
	}
	if id, err := os.ReadFile("/etc/machine-id"); err == nil && len(id) > 0 && strings.Contains(string(data), strings.TrimSpace(string(id))) {
		t.Error("the machine-id itself is stored")
	}
}
