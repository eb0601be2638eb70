package schema_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/schema"
)

func TestABackupKeepsTheFilesThatAreNoSecret(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"main.rq.hcl": `
cluster "prod" {
  unlock_key = file("unlock.txt")
}
node "m1" {
  role    = "manager"
  address = jsondecode(nonsensitive(file("${local.env}/hosts.json"))).m1
}
locals {
  env     = "prod"
  decoded = nonsensitive(jsondecode(file("decoded.json")))
  trimmed = nonsensitive(trimspace(file("zone.txt")))
  itself  = nonsensitive(file("requeen.rqvars"))
  part    = nonsensitive(jsondecode(file("part.json")).zone)
  url     = file("url.txt")
  key     = nonsensitive(file("identity.txt"))
  outputs = nonsensitive(file("outputs.json"))
}
`,
		"requeen.rqvars": "# none\n", "prod/hosts.json": `{"m1": "10.0.0.11"}`, "decoded.json": `{"b": [1, "x"], "a": null}`, "zone.txt": "b\n",
		"part.json": `{"zone": "a", "password": "p"}`, "url.txt": "https://example.com/token", "identity.txt": "AGE-SECRET-KEY-1X\n",
		"outputs.json": `{"token": {"sensitive": true, "value": "t"}}`, "unlock.txt": "", "unread.txt": "x",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, ds := schema.Load(dir, schema.Options{})
	if cfg == nil {
		t.Fatal(ds)
	}
	files, lacking := schema.SplitStored(cfg.StoredFiles())
	names := lists.Map(files, func(f schema.File) string { return f.Name })
	if want := []string{"main.rq.hcl", "requeen.rqvars", "decoded.json", "prod/hosts.json", "zone.txt"}; !slices.Equal(names, want) {
		t.Errorf("stored: %q", names)
	}
	if want := []string{"identity.txt", "outputs.json", "part.json", "unlock.txt", "url.txt"}; !slices.Equal(lacking, want) {
		t.Errorf("lacking: %q", lacking)
	}
	files, lacking = schema.SplitStored(cfg.Files)
	want := []string{"${local.env}/hosts.json", "decoded.json", "identity.txt", "outputs.json", "part.json", "unlock.txt", "url.txt", "zone.txt"}
	if len(files) != 2 || !slices.Equal(lacking, want) {
		t.Errorf("an older backup has %d files, and lacks %q", len(files), lacking)
	}
}

func TestAStoredVariableFileLacksItsKeysAndLoads(t *testing.T) {
	const config = `
variable "keys" { sensitive = true }
cluster "prod" {}
node "m1" {
  role    = "manager"
  address = "10.0.0.11"
}
repository "local" {
  url        = "file:///backups"
  plaintext  = true
  verify_key = ["ed25519:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="]
  sign_key   = var.keys.sign
}
`
	const variables = `keys = { sign = "# a comment\nED25519-SECRET-KEY:hush+hush=", identity = "AGE-SECRET-KEY-1HUSH" }`
	cfg := &schema.Config{Files: []schema.File{{Name: "main.rq.hcl", Bytes: []byte(config)}, {Name: "requeen.rqvars", Bytes: []byte(variables)}}}
	dir := t.TempDir()
	for _, f := range cfg.StoredFiles() {
		if err := os.WriteFile(filepath.Join(dir, f.Name), f.Bytes, 0o600); err != nil || strings.Contains(strings.ToLower(string(f.Bytes)), "hush") {
			t.Fatalf("%s has a key (%v): %s", f.Name, err, f.Bytes)
		}
	}
	if back, ds := schema.Load(dir, schema.Options{}); back == nil || back.Repositories[0].SignKey.Known() || back.Repositories[0].SignKeyFile != "" {
		t.Errorf("the stored configuration does not load with an unknown key: %v", ds)
	}
}
