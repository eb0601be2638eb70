package schema

import (
	"testing"

	"golang.org/x/tools/txtar"
)

func loadCopy(t *testing.T, script string) *Config {
	t.Helper()
	dir := writeFiles(t, txtar.File{Name: "mask.sql", Data: []byte(script)}, txtar.File{Name: "main.rq.hcl", Data: []byte(`
cluster "staging" {
  copy_of {
    cluster     = "prod"
    repository  = "backups"
    sql         = { "database.shop_db" = file("mask.sql") }
    secrets     = { certificate = "line\n", key = env("UNSET") }
    environment = { shop_web = { SMTP_HOST = "mailpit", TOKEN = env("UNSET"), EMPTY = "" } }
  }
}
node "m1" {
  address = "10.0.1.5"
  role    = "manager"
}
repository "backups" {
  url       = "file:///srv/backups"
  plaintext = true
}
`)})
	cfg, ds := Load(dir, Options{})
	if len(ds) > 0 {
		t.Fatal(render(ds))
	}
	return cfg
}

func TestReplacementsOfACopyAreExactOrUnknown(t *testing.T) {
	copyOf := loadCopy(t, "SELECT 1;").Cluster.CopyOf
	if got := copyOf.Secrets["certificate"].Reveal(); got != "line\n" {
		t.Errorf("the certificate is %q", got)
	}
	variables := copyOf.Environment["shop_web"]
	if variables["SMTP_HOST"].Reveal() != "mailpit" || !variables["EMPTY"].Known() {
		t.Error("a variable lost its value")
	}
	for _, unset := range []Secret{copyOf.Secrets["key"], variables["TOKEN"]} {
		if !unset.Set() || unset.Known() {
			t.Errorf("a value from an unset variable: set %v, known %v", unset.Set(), unset.Known())
		}
	}
}

func TestDigestCoversTheScriptsOfACopy(t *testing.T) {
	if loadCopy(t, "SELECT 1;").SHA256 == loadCopy(t, "SELECT 2;").SHA256 {
		t.Error("the digest ignores the script")
	}
}
