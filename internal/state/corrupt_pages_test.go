package state

import "testing"

func TestAManifestNamesOnlyTheFileOfACorruptTable(t *testing.T) {
	pages := &PageCheck{CorruptFiles: []CorruptFile{{Path: "base/5/16384", Relation: "table shop.orders"}}}
	full := BackupData{Databases: []Database{{Kind: PostgreSQL, Name: "db", Method: ByBaseBackup, Pages: pages}}}
	for name, d := range map[string]BackupData{"file base/5/16384": full.Public(), "table shop.orders": full} {
		if want := "it has corrupt pages in PostgreSQL of db (" + name + ")"; d.Doubt() != want || d.Grade() != GradeCorruptPages {
			t.Errorf("grade %d: %q, want %q", d.Grade(), d.Doubt(), want)
		}
	}
}
