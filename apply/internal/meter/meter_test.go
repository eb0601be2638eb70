package meter

import (
	"slices"
	"testing"
)

var (
	partA = SourceTransferKey{1, "volume.a", "m1"}
	partB = SourceTransferKey{2, "volume.b", "m1"}
	partC = SourceTransferKey{3, "volume.c", "w1"}
)

func meterOf(a, b, c int64) *Meter {
	m := New()
	m.AddExpectedBytes(partA, a)
	m.AddExpectedBytes(partB, b)
	m.AddExpectedBytes(partC, c)
	return m
}

func wantSum(t *testing.T, m *Meter, bytes, total, moved int64) {
	t.Helper()
	if o := m.OverallProgress(); o.Bytes != bytes || o.Total != total || o.Moved != moved {
		t.Errorf("%d of %d with %d moved, want %d of %d with %d", o.Bytes, o.Total, o.Moved, bytes, total, moved)
	}
}

func TestTheMeterSumsNodesSideBySide(t *testing.T) {
	m := meterOf(100, 200, 700)
	first, second := m.NewTransfer("m1", partA, partB), m.NewTransfer("w1", partC)
	first.SetByteCount(50)
	second.SetByteCount(300)
	wantSum(t, m, 350, 1000, 350)
	if got := m.OverallProgress().Current; !slices.Equal(got, []string{"m1", "w1"}) {
		t.Errorf("current are %q", got)
	}
	first.FinishAllPartsExcept() // the rest needed no transfer
	wantSum(t, m, 600, 1000, 350)
	m.NewTransfer("its own step", partA).FinishAllPartsExcept()
	wantSum(t, m, 600, 1000, 350)
	second.SetByteCount(0) // it starts over
	second.SetByteCount(100)
	wantSum(t, m, 700, 1000, 450)
}

func TestTheMeterHasNoTotalThatItDoesNotKnow(t *testing.T) {
	m := meterOf(100, UnknownSize, 0)
	batch := m.NewTransfer("m1", partA, partB)
	batch.SetByteCount(10)
	wantSum(t, m, 10, 0, 10)
	batch.SetTotalSize(400)
	wantSum(t, m, 10, 400, 10)
	batch.SetByteCount(404)
	wantSum(t, m, 404, 404, 404)
	batch.SetByteCount(500)
	wantSum(t, m, 500, 0, 500)
	batch.FinishAllPartsExcept()
	wantSum(t, m, 500, 500, 500)
}

func TestWhatAWaveLeavesOutIsCountedOnce(t *testing.T) {
	m := meterOf(100, 200, 700)
	wave := m.NewTransfer("m1", partA, partB)
	wave.SetByteCount(100)
	wave.FinishAllPartsExcept(partB)
	wantSum(t, m, 100, 1000, 100)
	m.NewTransfer("volume.b", partB).SetByteCount(150)
	wantSum(t, m, 250, 1000, 250)
	m.DropUnstartedPartsOfStep(partC.StepID)
	wantSum(t, m, 250, 300, 250)
}
