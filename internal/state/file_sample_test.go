package state

import (
	"fmt"
	"testing"
)

func TestFileSample(t *testing.T) {
	var forwards, backwards, grown, truncated, others FileSample
	for i := range 200 {
		name := fmt.Sprint("uploads/", i)
		forwards = forwards.Offer(NewSampledFile(name, 5000))
		backwards = backwards.Offer(NewSampledFile(fmt.Sprint("./app/uploads/", 199-i), 5000))
		grown, truncated = grown.With(NewSampledFile(name, 90000)), truncated.With(NewSampledFile(name, 100))
		others = others.With(NewSampledFile(name+".new", 5000))
	}
	if forwards != backwards || forwards.Len() != maxBackupSampleEntries {
		t.Errorf("the order or the top directory matters: %s and %s", forwards, backwards)
	}
	got := [3]int{grown.Lacking(forwards), truncated.Lacking(forwards), others.Lacking(forwards)}
	if got != [3]int{0, maxBackupSampleEntries, maxBackupSampleEntries} {
		t.Errorf("grown, truncated and other files lack %v", got)
	}
}
