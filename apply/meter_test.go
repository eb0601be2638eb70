package apply

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

var (
	partA = part{1, "volume.a", "m1"}
	partB = part{2, "volume.b", "m1"}
	partC = part{3, "volume.c", "w1"}
)

func meterOf(a, b, c int64) *meter {
	m := newMeter()
	m.expect(partA, a)
	m.expect(partB, b)
	m.expect(partC, c)
	return m
}

func wantSum(t *testing.T, m *meter, bytes, total, moved int64) {
	t.Helper()
	if o := m.overall(); o.Bytes != bytes || o.Total != total || o.Moved != moved {
		t.Errorf("%d of %d with %d moved, want %d of %d with %d", o.Bytes, o.Total, o.Moved, bytes, total, moved)
	}
}

func TestTheMeterSumsNodesSideBySide(t *testing.T) {
	m := meterOf(100, 200, 700)
	first, second := m.transfer("m1", partA, partB), m.transfer("w1", partC)
	first.count(50)
	second.count(300)
	wantSum(t, m, 350, 1000, 350)
	if got := m.overall().Current; !slices.Equal(got, []string{"m1", "w1"}) {
		t.Errorf("current are %q", got)
	}
	first.end() // the rest needed no transfer
	wantSum(t, m, 600, 1000, 350)
	m.transfer("its own step", partA).end()
	wantSum(t, m, 600, 1000, 350)
	second.count(0) // it starts over
	second.count(100)
	wantSum(t, m, 700, 1000, 450)
}

func TestTheMeterHasNoTotalThatItDoesNotKnow(t *testing.T) {
	m := meterOf(100, unknownSize, 0)
	batch := m.transfer("m1", partA, partB)
	batch.count(10)
	wantSum(t, m, 10, 0, 10)
	batch.measure(400)
	wantSum(t, m, 10, 400, 10)
	batch.count(404)
	wantSum(t, m, 404, 404, 404)
	batch.count(500)
	wantSum(t, m, 500, 0, 500)
	batch.end()
	wantSum(t, m, 500, 500, 500)
}

func TestWhatAWaveLeavesOutIsCountedOnce(t *testing.T) {
	m := meterOf(100, 200, 700)
	wave := m.transfer("m1", partA, partB)
	wave.count(100)
	wave.end(partB)
	wantSum(t, m, 100, 1000, 100)
	m.transfer("volume.b", partB).count(150)
	wantSum(t, m, 250, 1000, 250)
	m.drop(partC.step)
	wantSum(t, m, 250, 300, 250)
}

func TestTheExpectedSizeOfASource(t *testing.T) {
	image := func(id string) *state.BackupImage { return &state.BackupImage{ID: id} }
	for name, c := range map[string]struct {
		source plan.DataSource
		last   *state.BackupData
		want   int64
	}{
		"observed":         {plan.DataSource{Bytes: 5}, nil, 5},
		"of the last time": {plan.DataSource{}, &state.BackupData{Bytes: 7}, 7},
		"a first dump":     {plan.DataSource{}, nil, unknownSize},
		"a stored image":   {plan.DataSource{Bytes: 5, Image: image("a")}, &state.BackupData{Bytes: 7, Image: image("a")}, 0},
		"a new image":      {plan.DataSource{Bytes: 5, Image: image("b")}, &state.BackupData{Bytes: 7, Image: image("a")}, 5},
	} {
		if got := expectedSize(c.source, c.last); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
