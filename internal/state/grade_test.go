package state

import "testing"

func TestADatabaseFromAnotherSourceIsNoRuin(t *testing.T) {
	volume := func(name, mark string) BackupData {
		return BackupData{Kind: DataVolume, Name: name, Instances: []Instance{{Kind: PostgreSQL, Directory: ".", Mark: mark}}}
	}
	earlier := []Backup{{Data: []BackupData{volume("shop", "production"), volume("stage", "empty")}}}
	for mark, want := range map[string]Grade{"production": GradeGood, "new": GradeRuined} {
		if d := MarkSuspect([]BackupData{volume("stage", mark)}, "", earlier, func(string) bool { return false })[0]; d.Grade() != want {
			t.Errorf("%s: %+v", mark, d)
		}
	}
}
