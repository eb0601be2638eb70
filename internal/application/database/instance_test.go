package database

import (
	"slices"
	"strings"
	"testing"
)

func instancesOf(files map[string]string) []DataDirectoryInstance {
	var f InstanceFinder
	for file, content := range files {
		if MayHoldInstanceID(file, int64(len(content))) {
			f.AddFile(file, []byte(content))
		}
	}
	return f.Instances()
}

func TestInstancesAreFoundByTheirFiles(t *testing.T) {
	const (
		aria    = "\xfe\xfe\x0c\x010123456789abcdef and a checkpoint"
		auto    = "[auto]\nserver-uuid=8a94f357-aab4-11df-86ab-c80aa9429562\n"
		version = "\x02_id\x00\x1c\x00\x00\x00featureCompatibilityVersion\x00"
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"at the top and below":  {map[string]string{"global/pg_control": "12345678", "18/docker/global/pg_control": "87654321"}, []string{"postgresql .", "postgresql ./18/docker"}},
		"MySQL":                 {map[string]string{"data/auto.cnf": auto}, []string{"mysql ./data"}},
		"MariaDB after MySQL":   {map[string]string{"auto.cnf": auto, "aria_log_control": aria}, []string{"mariadb ."}},
		"a directory for admin": {map[string]string{"admin/collection-0-1.wt": version, "shop/collection-0-2.wt": "rows"}, []string{"mongodb ."}},
		"a young oplog":         {map[string]string{"collection-9-1.wt": version, "collection-8-1.wt": "admin.system.version" + version}, []string{"mongodb ."}},
		"two candidates":        {map[string]string{"collection-0-1.wt": version, "collection-0-2.wt": version}, nil},
		"not written yet":       {map[string]string{"global/pg_control": strings.Repeat("\x00", 8192), "a/global/pg_control": "1", "aria_log_control": "", "auto.cnf": "[auto]"}, nil},
	} {
		var got []string
		for _, i := range instancesOf(c.files) {
			got = append(got, i.Kind+" "+i.Directory)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Manifests hold marks, so a release must not change them.
func TestAMarkDependsOnTheIdentifierAlone(t *testing.T) {
	mark := func(content string) string {
		return instancesOf(map[string]string{"global/pg_control": content})[0].Mark
	}
	if got := mark("12345678 and a checkpoint"); got != "49ff3fa43b56" || got == mark("12345679 and a checkpoint") {
		t.Errorf("the mark is %s", got)
	}
}
