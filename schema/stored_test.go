package schema_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/lists"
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

func TestAStoredVariableFileLacksItsKeys(t *testing.T) {
	const text = "zone = \"a\"\nsign_key = \"ED25519-SECRET-KEY:abc=\"\r\n  id=\"AGE-SECRET-KEY-1X\" # ours\n"
	cfg := &schema.Config{Files: []schema.File{{Name: "requeen.rqvars", Bytes: []byte(text)}}}
	const want = "zone = \"a\"\n# sign_key had a private key, which is in no backup.\n# id had a private key, which is in no backup.\n"
	if have := string(cfg.StoredFiles()[0].Bytes); have != want || string(cfg.Files[0].Bytes) != text {
		t.Errorf("stored is %q, and the configuration has %q", have, cfg.Files[0].Bytes)
	}
}
