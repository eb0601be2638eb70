package schema

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"golang.org/x/tools/txtar"
)

func TestCarriageReturnsAloneAreNamed(t *testing.T) {
	text := strings.ReplaceAll("# A comment\n"+least, "\n", "\r")
	_, ds := Load(writeFiles(t, oneFile(text)), Options{})
	if len(ds) != 1 || ds[0].Summary != "Lines end in CR" {
		t.Errorf("%v", ds)
	}
}

// TestTextsOfWindows: a configuration and its scripts mean the same, and have one digest, whichever
// editor or checkout has saved them.
func TestTextsOfWindows(t *testing.T) {
	text := least + `
variable "after" { type = string }

repository "nas" {
  url       = "file:///mnt/nas"
  plaintext = true
}

backup "state" {
  repository = "nas"
  max_age    = "24h"
  swarm {}
  volume "dump" {
    node = "m1"
    before {
      command = ["sh", "-c", nonsensitive(file("dump.sh")), <<-EOT
        set -e
        pg_dumpall >/dump/all.sql
      EOT
      ]
    }
    after {
      command = ["sh", "-c", var.after]
    }
  }
}
`
	const script = "set -e\npg_dumpall >/dump/all.sql\n"
	windows := func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }
	digest := ""
	for _, saved := range []struct {
		by string
		as func(string) string
	}{
		{"unix", func(s string) string { return s }},
		{"windows", windows},
		{"Notepad", func(s string) string { return "\ufeff" + windows(s) }},
		{"PowerShell", func(s string) string {
			var wide []byte
			for _, unit := range utf16.Encode([]rune("\ufeff" + windows(s))) {
				wide = binary.LittleEndian.AppendUint16(wide, unit)
			}
			return string(wide)
		}},
	} {
		dir := writeFiles(t, oneFile(saved.as(text)), txtar.File{Name: "dump.sh", Data: []byte(saved.as(script))})
		cfg := mustLoad(t, dir, Options{Environ: []string{"RQ_VAR_after=" + saved.as(script)}})
		data := cfg.Backups[0].Data[0]
		for where, got := range map[string]string{"file()": data.Before.Args[2], "a heredoc": data.Before.Args[3], "a variable": data.After.Args[2]} {
			if got != script {
				t.Errorf("%s: the script of %s is %q", saved.by, where, got)
			}
		}
		if digest == "" {
			digest = cfg.SHA256
		}
		if cfg.SHA256 != digest {
			t.Errorf("%s: the configuration has another digest", saved.by)
		}
	}
}

func TestUTF16WithoutMarkIsRefused(t *testing.T) {
	wide := func(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
	for want, config := range map[string]string{
		"UTF-16 without a byte order mark": wide(least),
		"dump.sh is not UTF-8 text":        least + `locals { script = file("dump.sh") }`,
	} {
		dir := writeFiles(t, oneFile(config), txtar.File{Name: "dump.sh", Data: []byte(wide("set -e\n"))})
		if _, problems := Load(dir, Options{}); len(problems) != 1 || !strings.Contains(problems[0].Detail, want) {
			t.Errorf("want %q, got %v", want, problems)
		}
	}
}
