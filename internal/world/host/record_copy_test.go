//go:build slow

package host

import (
	"errors"
	"testing"
)

func TestRecordCopyIsReadBack(t *testing.T) {
	f := newScheduleHost(t)
	const text = `{"version":1,"fault":"a\n \"%s\" $HOME b=c"}`
	if err := f.host.WriteStateRecordCopy(t.Context(), "prod", "machine1", text); err != nil {
		t.Fatal(err)
	}
	if err := f.host.WriteStateRecordCopy(t.Context(), "prod", "machine2", "{}"); !errors.Is(err, ErrGuard) {
		t.Errorf("on another machine: %v", err)
	}
	facts, err := f.host.Probe(t.Context(), ProbeOptions{Cluster: "prod"})
	if err != nil || facts.Host.RecordCopy != text {
		t.Errorf("read %q, %v", facts.Host.RecordCopy, err)
	}
}
