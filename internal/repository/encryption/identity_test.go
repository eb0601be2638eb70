package encryption

import (
	"crypto/rand"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// TestIdentitiesAsPeopleKeepThem: a key opens what is encrypted to it, whichever program has saved
// its file, and whatever other keys stand in it.
func TestIdentitiesAsPeopleKeepThem(t *testing.T) {
	ageFile, ageLine := keyPair(t)
	otherAge, _ := keyPair(t)
	key, _ := sshKeys(t)
	otherKey, _ := sshKeys(t)
	sshFile, sshLine := sshPair(t, key, "")
	otherSSH, _ := sshPair(t, otherKey, "")
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(read(ageFile), "\n", "\r\n"))) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for name, c := range map[string]struct{ recipient, text string }{
		"saved by Notepad":             {ageLine, "\ufeff" + strings.ReplaceAll(read(ageFile), "\n", "\r\n")},
		"written by PowerShell":        {ageLine, string(wide)},
		"pasted with blanks":           {ageLine, strings.ReplaceAll(read(ageFile), "AGE-", "  AGE-")},
		"in quotes":                    {ageLine, strings.ReplaceAll(strings.ReplaceAll(read(ageFile), "AGE-", "\"AGE-"), "\n", "\"\n")},
		"in a file of variables":       {ageLine, strings.ReplaceAll(read(ageFile), "AGE-", "export AGE_KEY=AGE-")},
		"below an older one":           {ageLine, read(otherAge) + read(ageFile)},
		"beside that of a plugin":      {ageLine, "AGE-PLUGIN-YUBIKEY-1QQQQ\n" + read(ageFile)},
		"of ssh, below an older one":   {sshLine, read(otherSSH) + read(sshFile)},
		"of ssh, indented":             {sshLine, "  " + strings.ReplaceAll(read(sshFile), "\n", "\r\n  ")},
		"of ssh, in one line":          {sshLine, strings.ReplaceAll(read(sshFile), "\n", " ")},
		"of ssh, in quotes":            {sshLine, `"` + strings.ReplaceAll(read(sshFile), "\n", `\n`) + "\"\n"},
		"of ssh, copied from a page":   {sshLine, "\u200b" + read(sshFile)},
		"of age, below an older ssh's": {ageLine, read(otherSSH) + read(ageFile)},
	} {
		file := filepath.Join(t.TempDir(), "identity")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		sealed, err := EncryptSmall([]string{c.recipient}, []byte("SWMKEY"))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecryptSmall(file, sealed); err != nil || string(got) != "SWMKEY" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// Why a file opens nothing is told.
func TestFilesWithoutAnIdentity(t *testing.T) {
	for text, want := range map[string]string{"AGE-PLUGIN-YUBIKEY-1QQQQ\n": "only the key of a plugin", "": "no private key in it", "# public key: age1\n": "no private key in it"} {
		file := filepath.Join(t.TempDir(), "identity")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := DecryptSmall(file, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// TestSignKeyOfNotepad: the key alone, as it is pasted into a secret's file.
func TestSignKeyOfNotepad(t *testing.T) {
	private, public, err := NewSignKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "sign.key")
	if err := os.WriteFile(file, []byte("\ufeff"+private+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := (SignKey{File: file}).Private([]string{public}); err != nil {
		t.Error(err)
	}
}
