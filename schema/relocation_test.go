package schema

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const relocated = `cluster "prod" {}

# the first manager
node "m1" {
  address = "10.0.0.11"
  role    = "manager"
  connection {
    ssh     = "ops@old"
    become  = "sudo"
    timeout = "5m"
  }
}
node "w1" {
  address = "10.0.0.12"
  role    = "worker"
  connection { none = true }
}
node "w2" {
  address = "10.0.0.13"
  role    = "worker"
}
node "pool" {
  for_each = { w3 = "10.0.0.14" }
  address  = each.value
  role     = "worker"
}
repository "bucket" {
  url        = "s3://bucket/swarm"
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
  identity   = env("KEY")
}
repository "nas" {
  url        = "file:///mnt/old"
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
  identity   = env("KEY")
}
`

func relocatedFiles() []File {
	return []File{{Name: "prod.rq.hcl", Bytes: []byte(relocated)}}
}

func TestARelocatedConfigurationLoads(t *testing.T) {
	const identity = "/keys/${odd}.txt"
	files, dir := relocatedFiles(), t.TempDir()
	_, err := Relocation{URL: "file:///mnt/new", Identity: identity, Hosts: []NewHost{
		{Node: "m1", Address: "10.1.0.1", SSH: Target{User: "root", Host: "new"}},
		{Node: "w1", Address: "10.1.0.2", SSH: Target{User: "ops", Host: "10.1.0.2", Port: 23}, Sudo: true},
		{Node: "w2", Address: "10.1.0.3", Local: true},
	}}.Rewrite(files)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, files[0].Name), files[0].Bytes, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	cfg, ds := Load(dir, Options{})
	if ds.HasErrors() || !strings.Contains(string(files[0].Bytes), "# the first manager") {
		t.Fatalf("%v\n%s", ds, files[0].Bytes)
	}
	if n := cfg.Node("m1"); n.Address != "10.1.0.1" || n.Connection.SSH.String() != "root@new" || n.Connection.Become != "" || n.Connection.Timeout != 5*time.Minute {
		t.Errorf("%+v", n)
	}
	if c := cfg.Node("w1").Connection; c.None || c.SSH.String() != "ops@10.1.0.2:23" || c.Become != "sudo" || !cfg.Node("w2").Connection.Local {
		t.Errorf("%+v", cfg.Nodes)
	}
	nas, bucket := cfg.Repository("nas"), cfg.Repository("bucket")
	if nas.URL != "file:///mnt/new" || bucket.URL != "s3://bucket/swarm" || nas.Identity != identity || bucket.Identity != identity {
		t.Errorf("%+v", cfg.Repositories)
	}
}

func TestARelocationDoesNotGuess(t *testing.T) {
	files := relocatedFiles()
	notes, err := Relocation{URL: "sftp://nas/swarm", Identity: "/key"}.Rewrite(files)
	if err != nil || len(notes) != 1 || string(files[0].Bytes) != relocated {
		t.Errorf("a URL of neither repository: %q, %v\n%s", notes, err, files[0].Bytes)
	}
	for _, name := range []string{"pool", "w3", "m9"} {
		if _, err := (Relocation{Hosts: []NewHost{{Node: name, Address: "10.1.0.1"}}}).Rewrite(files); err == nil {
			t.Errorf("%s has got a host", name)
		}
	}
}

func TestARelocationRewritesTheLostHostsOwnAddress(t *testing.T) {
	for line, want := range map[string]string{
		`listen_addr = "10.0.0.11:2400"`: `listen_addr = "10.0.0.12:2400"`,
		`data_path_addr = "10.0.0.11"`:   `data_path_addr = "10.0.0.12"`,
		`listen_addr = "eth0"`:           `listen_addr = "eth0"`,
	} {
		files := []File{{Name: "prod.rq.hcl", Bytes: []byte(strings.Replace(relocated, "{}", "{\n  "+line+"\n}", 1))}}
		_, err := Relocation{Hosts: []NewHost{{Node: "m1", Address: "10.0.0.12", Local: true}, {Node: "w1", Address: "10.0.0.50", Local: true}}}.Rewrite(files)
		if err != nil || !strings.Contains(string(files[0].Bytes), want) {
			t.Errorf("want %s; got %v\n%s", want, err, files[0].Bytes)
		}
	}
}
