package schema

import (
	"reflect"
	"testing"

	"golang.org/x/tools/txtar"
)

// TestOutside: what a run on another machine needs is named, and what only a restore
// needs is not.
func TestOutside(t *testing.T) {
	dir := writeFiles(t,
		txtar.File{Name: "a.rq.hcl", Data: []byte(`variable "dc" { default = "ams" }
variable "unused" { default = "x" }
locals { note = file("more/note") }

cluster "prod" {
  unlock_key = trimspace(file("key"))
}

node "m1" {
  address = "10.0.0.1"
  role    = "manager"
  connection { ssh = "root@m1.${var.dc}.example.com" }
}

repository "r" {
  url        = "file:///r"
  identity   = env("IDENTITY")
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
  verify_key = ["ed25519:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="]
  sign_key   = env("SIGN_KEY")
}
`)},
		txtar.File{Name: "more/note", Data: []byte("n")}, txtar.File{Name: "key", Data: []byte("SWMKEY-1-abc\n")}, txtar.File{Name: "unread", Data: []byte("u")})
	cfg, ds := Load(dir, Options{Environ: []string{"RQ_VAR_dc=fra", "IDENTITY=/root/id", "OTHER=o"}})
	if cfg == nil {
		t.Fatal(ds)
	}
	want := Outside{PublicEnvironment: []string{"RQ_VAR_dc"},
		Environment: []string{"RQ_VAR_dc", "SIGN_KEY"}, Files: []string{"more/note"}, Unneeded: []string{"key"}}
	if !reflect.DeepEqual(cfg.Outside, want) {
		t.Errorf("outside are %+v, want %+v", cfg.Outside, want)
	}
}

// TestWithoutWhatOnlyARestoreNeeds: on the host of a schedule such files are there and empty, and
// the configuration is read all the same, whatever is taken out of them.
func TestWithoutWhatOnlyARestoreNeeds(t *testing.T) {
	main := oneFile(`cluster "prod" {
  unlock_key = jsondecode(file("keys.json")).unlock
}

node "m1" {
  address = "10.0.0.1"
  role    = "manager"
}

repository "r" {
  url        = "file:///r"
  identity   = split("\n", file("places"))[1]
  recipients = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
}
`)
	whole := mustLoad(t, writeFiles(t, main, txtar.File{Name: "keys.json", Data: []byte(`{"unlock":"SWMKEY-1-abc"}`)}, txtar.File{Name: "places", Data: []byte("/a\n/b\n")}), Options{})
	if got := whole.Outside.Unneeded; !reflect.DeepEqual(got, []string{"keys.json", "places"}) || whole.Cluster.UnlockKey.Reveal() != "SWMKEY-1-abc" || whole.Repositories[0].Identity != "/b" {
		t.Fatalf("left out are %v, and the identity is %q", got, whole.Repositories[0].Identity)
	}
	there := mustLoad(t, writeFiles(t, main, txtar.File{Name: "keys.json"}, txtar.File{Name: "places"}), Options{})
	if key := there.Cluster.UnlockKey; !key.Set() || key.Known() || there.Repositories[0].Identity != "" {
		t.Errorf("the key is known: %v; the identity is %q", key.Known(), there.Repositories[0].Identity)
	}
}

// TestARuleOfAKeyThatIsNotKnown: where the unlock key is not at hand, as in a CI that only plans
// and on the host of a schedule, the rule of its variable refuses nothing.
func TestARuleOfAKeyThatIsNotKnown(t *testing.T) {
	dir := writeFiles(t, oneFile(`variable "key" {
  type      = string
  sensitive = true
  default   = env("UNLOCK_KEY")
  validation {
    condition     = can(regex("^SWMKEY-1-[A-Za-z0-9+/]{43}$", var.key)) && startswith(var.key, "SWMKEY-1-")
    error_message = "This is no unlock key."
  }
}

cluster "prod" {
  unlock_key = var.key
}

node "m1" {
  address = "10.0.0.1"
  role    = "manager"
}
`))
	for name, environ := range map[string][]string{"not set": nil, "withheld": {"UNLOCK_KEY=" + WithheldUnlockKey}} {
		if key := mustLoad(t, dir, Options{Environ: environ}).Cluster.UnlockKey; !key.Set() || key.Known() {
			t.Errorf("%s: the key is set: %v, known: %v", name, key.Set(), key.Known())
		}
	}
	if _, ds := Load(dir, Options{Environ: []string{"UNLOCK_KEY=SWMKEY-1-abc"}}); !ds.HasErrors() {
		t.Error("a key that the rule refuses is taken")
	}
}
