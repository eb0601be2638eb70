package sftp

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
)

func keyOf(letter string) string { return "ssh-ed25519 " + strings.Repeat(letter, 68) }

// addKey adds a key to a server that accepts it with any options.
func addKey(t *testing.T, s *sftpStore, owner, public string) error {
	return s.AddKey(t.Context(), store.AuthorizedKey{Owner: owner, Public: public}, func(string) error { return nil })
}

func TestAddKeyKeepsOtherKeys(t *testing.T) {
	s := startSSHD(t, "PROGRAM -d HOME")
	here, beside := s.open(t, "/~/my%20backups"), s.open(t, "/~/other")
	const owner, comment = "requeen-schedule-prod:state", " requeen-schedule-prod:state:my%20backups"
	if err := addKey(t, here, owner, keyOf("A")); !errors.Is(err, errNoAuthorizedKeys) {
		t.Errorf("without a file: %v", err)
	}
	if entries, _ := os.ReadDir(s.home); len(entries) > 0 {
		t.Errorf("%v was made", entries)
	}

	others := "ssh-rsa B a\r\n\n#" + keyOf("A") + comment + "\n" + keyOf("X") + comment + "2\nssh-ed25519 C no newline"
	shared, link := filepath.Join(s.home, "shared"), filepath.Join(s.home, ".ssh/authorized_keys")
	must(t, errors.Join(os.WriteFile(shared, []byte(others), 0o600), os.Mkdir(filepath.Dir(link), 0o700), os.Symlink(shared, link)))
	holds := func(want string) {
		t.Helper()
		if text, err := os.ReadFile(shared); err != nil || string(text) != want {
			t.Fatalf("the file has %q, want %q: %v", text, want, err)
		}
	}
	if has, err := here.HasKey(t.Context(), keyOf("A")); has || err != nil {
		t.Errorf("a key in a comment counts: %v, %v", has, err)
	}
	for range 2 {
		must(t, addKey(t, here, owner, keyOf("A")))
	}
	options := keyOptions[0] + " "
	holds(others + "\n" + options + keyOf("A") + comment + "\n")

	must(t, addKey(t, beside, owner, keyOf("D")))
	must(t, addKey(t, here, owner, keyOf("E")))
	blanked := "#" + strings.Repeat(" ", len(options+keyOf("A")+comment)-1) + "\n"
	holds(others + "\n" + blanked + options + keyOf("D") + " " + owner + ":other\n" + options + keyOf("E") + comment + "\n")
	for _, letter := range []string{"D", "E", "E"} {
		must(t, here.RemoveKey(t.Context(), keyOf(letter)))
	}
	holds(others + "\n")
	if err := addKey(t, here, owner, keyOf("F")+"\nssh-rsa G"); err == nil {
		t.Error("two lines pass for a key")
	}
}

func TestReadOnlyLoginTakesNoKey(t *testing.T) {
	s := startSSHD(t, "PROGRAM -R -d HOME")
	must(t, errors.Join(os.Mkdir(s.home+"/.ssh", 0o700), os.WriteFile(s.home+"/.ssh/authorized_keys", []byte(keyOf("A")), 0o600)))
	opened := s.open(t, "/~")
	if has, err := opened.HasKey(t.Context(), keyOf("A")); !has || err != nil {
		t.Errorf("the key that is there: %v, %v", has, err)
	}
	if _, err := opened.HasKey(t.Context(), keyOf("B")); !errors.Is(err, os.ErrPermission) {
		t.Errorf("another key: %v", err)
	}
}

func TestLoginResolvesAnAlias(t *testing.T) {
	s := startSSHD(t, "PROGRAM -d HOME")
	known, err := os.ReadFile(s.dir + "/known_hosts")
	must(t, err)
	s.write(t, "known_hosts", "# another server\nelsewhere "+keyOf("A")+"\n"+string(known))
	login, err := s.open(t, "/~").Login(t.Context())
	must(t, err)
	want := store.Login{Alias: "nas", Host: "127.0.0.1", User: login.User, Port: s.port, Directory: ".", HostKey: strings.Join(strings.Fields(string(known))[1:3], " ")}
	if login != want || login.User == "" {
		t.Errorf("the login is %+v, want %+v", login, want)
	}
}
