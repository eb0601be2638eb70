package state

import (
	"fmt"
	"slices"
	"testing"
)

func TestSourceFollowsChangesAfterIndexing(t *testing.T) {
	var indexed Backup
	for i := range 2 * maxUnindexedSources {
		indexed.Data = append(indexed.Data, BackupData{Kind: DataVolume, Name: fmt.Sprint("v", i)})
	}
	indexed.Data = append(indexed.Data, BackupData{Kind: DataDatabase, Name: "v3"})
	indexed.IndexSources()
	for name, change := range map[string]func(*Backup){
		"unchanged": func(*Backup) {},
		"reversed":  func(b *Backup) { slices.Reverse(b.Data) },
		"shortened": func(b *Backup) { b.Data = b.Data[2:5] },
		"renamed":   func(b *Backup) { b.Data[3].Name = "new" },
		"extended":  func(b *Backup) { b.Data = append(b.Data, BackupData{Kind: DataVolume, Name: "new"}) },
	} {
		b := indexed
		b.Data = slices.Clone(b.Data)
		change(&b)
		plain := Backup{Data: b.Data}
		for _, d := range slices.Concat(indexed.Data, b.Data) {
			if got, want := b.Source(d.ID()), plain.Source(d.ID()); got != want {
				t.Errorf("%s: %s is %v, want %v", name, d.ID(), got, want)
			}
		}
	}
}
