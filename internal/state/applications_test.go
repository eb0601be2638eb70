package state

import (
	"strings"
	"testing"
)

func TestSourceNamesAreReversibleAndDistinct(t *testing.T) {
	files := map[string]string{}
	long := strings.Repeat("x", 200)
	for _, subject := range []string{"data", "data.new", "/srv/a b", "/srv/a_b", "/srv/a@b", "/srv/a%40b", "/a,b=*[", "/ü\n", "/", "..", long + "1", long + "2"} {
		for _, node := range []string{"", "w1"} {
			name := DiscoveredSourceName(subject, node)
			if got := UnescapeSourceNameWithoutNode(name); got != subject || strings.ContainsAny(name, " ,*[\n") {
				t.Errorf("%q is named %q, which stands for %q", subject, name, got)
			}
			file := SafeFileName(name)
			if !safeFileNamePattern.MatchString(file) || strings.HasSuffix(file, ".new") || files[file] != "" {
				t.Errorf("%q has the file name %q; so has %q", name, file, files[file])
			}
			files[file] = name
		}
	}
	if got := SafeFileName("pgdata"); got != "pgdata" {
		t.Errorf("a label becomes %q: stored backups would not open", got)
	}
}

func TestPatternsAndTemplates(t *testing.T) {
	for pattern, want := range map[string]bool{"directory.*": true, "directory./srv/a": true, "directory./srv/a@w1": true, "directory./srv/a@w2": false, "directory./srv": false, "[": false} {
		if AnyPatternMatchesID([]string{pattern}, "directory./srv/a@w1") != want {
			t.Errorf("%s: want %v", pattern, want)
		}
	}
	for name, want := range map[string]bool{"/db/w1/1": true, "/db/w1/12": true, "/db/w1/old": false, "/db/w/1/1": false, "/db//1": false} {
		if MountSourceMatches("/db/{{.Node.Hostname}}/{{ .Task.Slot }}", name) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
	source := ExpandServiceTemplate(`{{index .Service.Labels "a.b"}}-{{.Service.Name}}-{{.Task.Slot}}`, "id", "db", map[string]string{"a.b": "shop"})
	if got := ExpandTaskTemplate(source, PlannedTask{NodeID: "n1"}, "w1"); got != "shop-db-n1" {
		t.Errorf("a global task mounts %q", got)
	}
}

func TestLocalTags(t *testing.T) {
	digest := "sha256:" + strings.Repeat("0123456789abcdef", 4)
	for reference, want := range map[string]string{
		"docker.io/library/app": "app:latest", "r:5000/app": "r:5000/app:latest",
		"r:5000/app:1@" + digest: "r:5000/app:requeen-0123456789ab", digest: "localhost/requeen:0123456789ab",
	} {
		if got := TagForRestoredImage(reference); got != want || IsImmutableImageReference(got) || TagForRestoredImage(got) != got {
			t.Errorf("%s gets the tag %s, want %s", reference, got, want)
		}
	}
}
