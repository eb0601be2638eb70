package encryption

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/ssh"

	"github.com/requeen/requeen/schema"
)

// TestTheLanguageTakesWhatOpens holds the language's light look at recipients and the full one
// together: a configuration that is valid has recipients to which a backup can be encrypted.
func TestTheLanguageTakesWhatOpens(t *testing.T) {
	line := func(public any) string {
		key, err := ssh.NewPublicKey(public)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
	}
	short, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	long, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	later, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	const good = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	lists := [][]string{
		{good}, {good, good}, {later.Recipient().String()}, {good, later.Recipient().String()}, {"age1yubikey1qqqq"}, {"ssh-rsa AAAA"},
		{line(&short.PublicKey)}, {line(&long.PublicKey)}, {line(&long.PublicKey) + " ann", line(&long.PublicKey) + " ben"},
		{strings.Replace(line(&long.PublicKey), " ", "\t", 1)}, {line(&long.PublicKey)[:100]},
	}
	for i := range 32 { // half of them are no points of the curve
		key := make(ed25519.PublicKey, ed25519.PublicKeySize)
		key[0], key[7] = byte(i), 1
		lists = append(lists, []string{line(key)})
	}
	taken := 0
	for _, list := range lists {
		dir := t.TempDir()
		file := fmt.Sprintf("cluster \"c\" {}\n\nnode \"m1\" {\n  address = \"192.0.2.1\"\n  role    = \"manager\"\n}\n\nrepository \"r\" {\n  url        = \"file:///srv/backups\"\n  recipients = [%s]\n}\n", quoted(list))
		if err := os.WriteFile(filepath.Join(dir, "a.rq.hcl"), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, found := schema.Load(dir, schema.Options{})
		refused := false
		for _, d := range found {
			refused = refused || d.Summary == "Invalid recipient" || d.Summary == "Post-quantum keys mixed with other keys"
		}
		if refused {
			if _, err := ParseRecipients(list); err == nil {
				t.Errorf("%q opens a repository, and the language refuses it", list)
			}
			continue
		}
		taken++
		if cfg == nil || len(cfg.Repositories) != 1 {
			t.Fatalf("%q: no repository was read: %v", list, found)
		}
		if _, err := ParseRecipients(cfg.Repositories[0].Recipients); err != nil {
			t.Errorf("the language takes %q: %v", list, err)
		}
	}
	if taken < 10 || taken > len(lists)-10 {
		t.Errorf("%d of %d lists were taken", taken, len(lists))
	}
}

func quoted(list []string) string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = fmt.Sprintf("%q", s)
	}
	return strings.Join(out, ", ")
}

// TestPostQuantumKeys: a backup that is encrypted to one opens with its identity.
func TestPostQuantumKeys(t *testing.T) {
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := EncryptSmall([]string{key.Recipient().String()}, []byte("precious"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "identity")
	if err := os.WriteFile(file, []byte(key.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if plain, err := DecryptSmall(file, sealed); err != nil || string(plain) != "precious" {
		t.Errorf("it opens as %q: %v", plain, err)
	}
}
