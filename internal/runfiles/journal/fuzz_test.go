package journal

import (
	"os"
	"path/filepath"
	"testing"
)

// FuzzJournal replays whatever a disk may have left of a journal: a damaged one is an error.
func FuzzJournal(f *testing.F) {
	for _, seed := range []string{
		"{\"type\":\"begin\",\"cluster\":\"prod\"}\n{\"type\":\"intent\",\"step\":1}\n{\"type\":\"outcome\",\"step\":1}\n",
		"{\"type\":\"data\",\"of\":1}\n", "{\"type\":\"data\",\"of\":1,\"data\":{\"data\":{\"name\":\"pgdata\"}}}\n",
		"{\"type\":\"restart\",\"step\":1}\n{\"type\":\"finished\"}\n{\"type\":\"beg", "null\n", "{\"format_version\":99}\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		root := t.TempDir()
		dir := filepath.Join(root, "prod", "ab")
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string][]byte{journalName: data, planName: []byte("{}")} {
			if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		records, whole, err := parseRecords(data)
		if err == nil && whole > len(data) || err != nil && records != nil {
			t.Errorf("%d records, %d of %d bytes, %v", len(records), whole, len(data), err)
		}
		if _, _, read := Read(dir); err != nil && read == nil {
			t.Errorf("a damaged journal is read: %v", err)
		}
	})
}
