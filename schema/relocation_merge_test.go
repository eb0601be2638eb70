package schema

import (
	"strings"
	"testing"
)

func TestSuccessorTakesALostNodesPlace(t *testing.T) {
	files := []File{
		{Name: "nodes.rq.hcl", Bytes: []byte("node \"m1\" {\n  replaces = [\"m0\"]\n}\nnode \"w1\" {\n  replaces = [\"w0\"]\n}\nnode \"w2\" {\n}\n")},
		{Name: "backup.rq.hcl", Bytes: []byte("backup \"state\" {\n  schedule { on = \"w1\" }\n  volume \"w1\" {\n    node = \"w2\"\n  }\n}\n")},
	}
	_, err := Relocation{Hosts: []NewHost{{Node: "w1", Successor: "m1"}, {Node: "w2", Successor: "m1"}}}.Rewrite(files)
	got := strings.Join(strings.Fields(string(files[0].Bytes)+string(files[1].Bytes)), " ")
	if want := `node "m1" { replaces = ["m0", "w0", "w1", "w2"] } backup "state" { schedule { on = "m1" } volume "w1" { node = "m1" } }`; err != nil || got != want {
		t.Errorf("the files are\n%s\nwant\n%s\n%v", got, want, err)
	}

	files = []File{{Name: "nodes.rq.hcl", Bytes: []byte("node \"m1\" {\n  replaces = var.old\n}\nnode \"w1\" {\n}\n")}}
	if _, err := (Relocation{Hosts: []NewHost{{Node: "w1", Successor: "m1"}}}).Rewrite(files); err == nil {
		t.Errorf("a computed list was overwritten: %s", files[0].Bytes)
	}
}
