package database

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestEveryKindIsComplete names what a new row or its script lacks.
func TestEveryKindIsComplete(t *testing.T) {
	for _, k := range supportedKinds {
		if k.Name == "" || k.DisplayName == "" || KindByName(k.Name).DisplayName != k.DisplayName {
			t.Errorf("%q needs a name of its own, and a title", k.Name)
		}
		for function, isNeeded := range map[string]bool{"drill": k.SaveOnlyProcessName == "", "copy": k.NativeBackupTool.ManifestMethodName != "", "snapshot": k.IsInMemory() || k.SaveOnlyProcessName != "", "save": k.IsInMemory(),
			"unblock": k.IsInMemory(), "shut_down": k.IsInMemory(), "survey": k.PossibleCopyOmissions != nil, "count": k.RecognitionRules.ProcessNames != nil, "dump": k.SupportsDump, "restore": k.SupportsDump} {
			command := k.scriptCommand("type", function)
			said, err := exec.Command(command[0], command[1:]...).CombinedOutput()
			if isDefined := err == nil && strings.Contains(string(said), "function"); isDefined != isNeeded {
				t.Errorf("%s: the row needs %s: %v, and the script says: %.200s", k.Name, function, isNeeded, said)
			}
		}
		if k.NativeBackupTool.ManifestMethodName != "" && (k.NativeBackupTool.CopyMethodPhrase == "" || len(k.NativeBackupTool.RequiredFilePatterns) == 0) {
			t.Errorf("%s: a tool needs Words and Parts", k.Name)
		}
		s := k.RecognitionRules
		for _, word := range slices.Concat(s.ProcessNames, s.EntriesToInspect, StoreMarkerPatterns(), []string{s.OpenFileInDataDirectory, s.AppendOnlyLogPattern}) {
			if strings.ContainsAny(word, " \t\n;") {
				t.Errorf("%s: a host would split %q", k.Name, word)
			}
		}
		for _, p := range ProcessFactsRequests() {
			if slices.Contains(s.ProcessNames, p.Process) && (p.OpenFileInDataDirectory != s.OpenFileInDataDirectory || p.AppendOnlyLogPattern != s.AppendOnlyLogPattern || len(p.Process) > 15) {
				t.Errorf("%s: the name %s is too long, or another kind has it with another Lock or Log", k.Name, p.Process)
			}
		}
	}
}

func TestFilesByTheirNames(t *testing.T) {
	for name, want := range map[string]string{"a/main.db": "a/main.db", "X.SQLite3": "X.SQLite3", "a/data-wal": "a/data", "b.db-journal": "b.db", "b.db-shm": "", "a.db/file": ""} {
		if file, ok := MayBeSQLite(name); file != want || ok != (want != "") {
			t.Errorf("%s suggests %q, want %q", name, file, want)
		}
	}
	for name, want := range map[string]string{
		"base/1/PG_VERSION": "base/1", "./ibdata1": ".", "dir/1.incr.aof": "dir", "member/snap/db": ".", "./s3/.minio.sys/format.json": "s3",
		"data.ms/tasks/data.mdb": "data.ms", "ldap/data.mdb": "ldap", "mnesia/rabbit@a/msg_stores/vhosts/628W/.vhost": "mnesia/rabbit@a", "q/MANIFEST-000004": "q",
		"WiredTiger.lock": "", "ibdata1/notes": "", "format.json": "", "snap/db": "", "MANIFEST-1.txt": "", "dump.rdb": "",
	} {
		if dir, isMarker := StoreDirectoryOfMarker(name); dir != want || isMarker != (want != "") {
			t.Errorf("%s marks a store in %q, want %q", name, dir, want)
		}
	}
}

func TestTheNextMethod(t *testing.T) {
	for _, c := range []struct{ failed, container, want string }{
		{ByClone, "same", ByPause},
		{ByClone, "next", ByPause}, // the tool may be what has ended the container
		{ByPause, "same", ByReading},
		{ByPause, "next", ByPause},
		{BySnapshot, "same", ByOldSnapshot},
		{BySnapshot, "next", BySnapshot},
	} {
		next := CopyAttempt{Method: c.failed, WriterContainers: []string{c.container}}
		if method := next.FallbackMethod(CopyAttempt{Method: c.failed, WriterContainers: []string{"same"}}); method != c.want {
			t.Errorf("after %s the %s container is copied by %s, want %s", c.failed, c.container, method, c.want)
		}
	}
}

func TestHousekeeping(t *testing.T) {
	for file, want := range map[string]bool{
		"./.minio.sys/buckets": true, "./.minio.sys/buckets/.usage.json/xl.meta": true, "./s3/.minio.sys/buckets/.bloomcycle.bin": true,
		"./.minio.sys/buckets/photos/.usage-cache.bin.bkp/xl.meta": true, "./.minio.sys/tmp/.trash/1": true,
		"./.minio.sys/buckets/photos/.metadata.bin/xl.meta": false, "./.minio.sys/config/iam/users": false, "./photos/tmp/xl.meta": false,
	} {
		if IsDisposableHousekeepingFile(file) != want {
			t.Errorf("%s is housekeeping: %v", file, !want)
		}
	}
}
