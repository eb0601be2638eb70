package diag

import (
	"strings"
	"testing"
)

// TestHideJSON: a document stays one, also where a key in it was cut off.
func TestHideJSON(t *testing.T) {
	const document = `{"args":["join","SWMTKN-1-3pu6hszjas19"],"say":"\"-----BEGIN PRIVATE KEY-----\\nb3BlbnNz","risk":"safe"}`
	if have := string(HideJSON([]byte(document))); have != `{"args":["join","(sensitive)"],"say":"\"(sensitive)","risk":"safe"}` {
		t.Error(have)
	}
}

// TestKeyWithoutEnd: what stands below a key that was cut off, or is only mentioned, is shown.
func TestKeyWithoutEnd(t *testing.T) {
	const key, rest = "-----BEGIN EC PRIVATE KEY-----", "\ncluster \"prod\" {}\n"
	line := strings.Repeat("b3BlbnNz", 8)
	for text, want := range map[string]string{
		"# " + key + rest: "# (sensitive)" + rest,
		"# " + key + "\n# " + line + "\n# " + line + "\n# aC1rZXk=" + rest:                                      "# (sensitive)" + rest,
		key + "\r\n" + line + "\r\naC1r\r" + rest:                                                               "(sensitive)" + rest,
		key + "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,0A1B\n\n" + line + rest:                          "(sensitive)" + rest,
		key + `\n` + line + `\naC1r`:                                                                            "(sensitive)",
		key + " " + line + " " + line + rest:                                                                    "(sensitive)" + rest,
		key + rest + key + "\n" + line + "\n-----END EC PRIVATE KEY-----" + rest:                                "(sensitive)" + rest + "(sensitive)" + rest,
		key + "\nProc-Type: 4,ENCRYPTED\nDEK-Info: A-B,0A\n\n" + line + "\n-----END EC PRIVATE KEY-----" + rest: "(sensitive)" + rest,
	} {
		if have := Hide(text); have != want {
			t.Errorf("%s\nis shown as\n%s", text, have)
		}
	}
}

func TestHide(t *testing.T) {
	for _, secret := range []string{
		"AGE-SECRET-KEY-1QQQQQQQQQQQQ", "age-secret-key-1qqqqqqqqqqqq", "AGE-SECRET-KEY-PQ-1QQQQQQ", "age-secret-key-pq-1qqqqqqqqqqqq", "SWMKEY-1-AAECAwQF/+BgcICQ", "SWMTKN-1-3pu6hszjas19-8vxv8rssmk743ojnwacrr2e7c", "swmtkn-1-3pu6",
		"ED25519-SECRET-KEY:AAAA+/aaaa==", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNz\naC1rZXk=\n-----END OPENSSH PRIVATE KEY-----", "-----BEGIN PRIVATE KEY-----\nb3BlbnNz",
	} {
		d := Diagnostic{Summary: "a " + secret, Detail: "b " + secret, Remedy: "c " + secret, Snippet: secret, Node: secret, Subject: &Range{Filename: "d/" + secret}}.Hidden()
		if all := d.Summary + d.Detail + d.Remedy + d.Snippet + d.Node + d.Subject.Filename; all != "a (sensitive)b (sensitive)c (sensitive)(sensitive)(sensitive)d/(sensitive)" || !HasSecret(secret) {
			t.Errorf("%s is shown as %q", secret, all)
		}
	}
	if public := "write AGE-SECRET-KEY-… and SWMKEY-1-…, age1qqqq, ED25519:AAAA"; Hide(public) != public || strings.Contains(Hide(public), hidden) {
		t.Errorf("a text without a secret becomes %q", Hide(public))
	}
}

// Who mistypes a command with a password in an address sees the address, and not the password.
func TestPasswordsInAddressesAreHidden(t *testing.T) {
	for typed, want := range map[string]string{
		`There is no repository "s3://AKIA:hu/sh@bucket/p"`:   `There is no repository "s3://AKIA:(sensitive)@bucket/p"`,
		`"ssh://root:hush@10.0.0.11:22": no host`:             `"ssh://root:(sensitive)@10.0.0.11:22": no host`,
		"open https:/ops:hush@h/x.json: no such file":         "open https:/ops:(sensitive)@h/x.json: no such file",
		`There is no node "root:hush@m1"`:                     `There is no node "root:(sensitive)@m1"`,
		`"joe:hunter2@shares.example.com:/srv": no URL`:       `"joe:(sensitive)@shares.example.com:/srv": no URL`,
		`"joe:P@ssw0rd@nas:/srv": no URL`:                     `"joe:(sensitive)@nas:/srv": no URL`,
		`"joe@example.com:hush@nas", "ops@nas"`:               `"joe@example.com:(sensitive)@nas", "ops@nas"`,
		`"sftp://joe:hun'ter2@nas/srv": no URL`:               `"sftp://joe:(sensitive)@nas/srv": no URL`,
		`"sftp://joe:P@ss\"'@nas/srv", 'ops@nas'`:             `"sftp://joe:(sensitive)@nas/srv", 'ops@nas'`,
		`There is no node joe:'hush'@m1`:                      `There is no node joe:(sensitive)@m1`,
		`["m1:22","ops@m2"] and 'm1:22': ops@m2`:              `["m1:22","ops@m2"] and 'm1:22': ops@m2`,
		"https://b/?token=hu'sh&x=1":                          "https://b/?token=(sensitive)&x=1",
		"db:15@sha512:0a1b, registry:5000/db@sha256:0a1b":     "db:15@sha512:0a1b, registry:5000/db@sha256:0a1b",
		"s3://b?region=eu&secret_key=hush&x=1":                "s3://b?region=eu&secret_key=(sensitive)&x=1",
		"https://a.example.net/c?sig=hush":                    "https://a.example.net/c?sig=(sensitive)",
		`"ssh://root@m1:2222", "root@m1:22" and "ops@laptop"`: `"ssh://root@m1:2222", "root@m1:22" and "ops@laptop"`,
		"postgres:15@sha256:0a1b and m1:/srv/a@b":             "postgres:15@sha256:0a1b and m1:/srv/a@b",
		"s3://b?region=eu&kmskeyid=abc":                       "s3://b?region=eu&kmskeyid=abc",
	} {
		if have := (Diagnostic{Detail: typed}).Hidden().Detail; have != want {
			t.Errorf("%s is shown as %s", typed, have)
		}
	}
}
