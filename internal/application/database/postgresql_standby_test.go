package database

import (
	"os/exec"
	"testing"
)

func TestNoPasswordStaysInThePrimarysURI(t *testing.T) {
	for uri, want := range map[string]string{
		"postgres://copier:plain@db:5432/x":           "postgres://copier@db:5432/x plain",
		"postgres://co%70ier:a%40b%25%c3%A4%5c1@db":   `postgres://co%70ier@db a@b%ä\1`,
		"postgresql://db:5432/?password=a@%26&user=u": "postgresql://db:5432/?user=u a@&",
		"postgres://db?user=u&password=p":             "postgres://db?user=u p",
		"postgres://copier@db:5432":                   "postgres://copier@db:5432 ",
	} {
		got, err := exec.Command("sh", "-c", standbyScript+`primary=$0 secret=; take_uri_password; printf %s "$primary $secret"`, uri).CombinedOutput()
		if err != nil || string(got) != want {
			t.Errorf("%s: %v: %s", uri, err, got)
		}
	}
}

func TestNoPasswordStaysInThePrimarysKeywords(t *testing.T) {
	for keywords, want := range map[string]string{
		`host=db password=a=* user=u`:        `host=db user=u|a=*`,
		`password = 'a \'b\\' host=db`:       `  host=db|a 'b\`,
		`sslpassword=k password=p`:           `sslpassword=k |p`,
		`host=db passfile=/secrets/password`: `host=db passfile=/secrets/password|`,
	} {
		got, err := exec.Command("sh", "-c", standbyScript+`primary=$0 secret=; take_password; printf %s "$primary|$secret"`, keywords).CombinedOutput()
		if err != nil || string(got) != want {
			t.Errorf("%s: %v: %s", keywords, err, got)
		}
	}
}
