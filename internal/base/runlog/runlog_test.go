package runlog

import (
	"errors"
	"regexp"
	"strings"
	"testing"
)

func TestLine(t *testing.T) {
	var out strings.Builder
	end := To(&out, func(err error) { t.Error(err) })
	Begin("host", "m1", "probe.sh").Ended("exit status 0")
	Begin("engine", "m1", "info").End(nil)
	Begin("repository", "nas", "list prod/").End(errors.New("no such host\nand more"))
	end()
	Begin("host", "m1", "after the end").End(nil)
	want := regexp.MustCompile(`^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z +\d+\.\d{3}s host m1: probe\.sh: exit status 0
\S+Z +\S+s engine m1: info: ok
\S+Z +\S+s repository nas: list prod/: error: no such host
$`)
	if !want.MatchString(out.String()) {
		t.Errorf("the log is\n%s", out.String())
	}
}

func TestNothingSecretIsWritten(t *testing.T) {
	for text, want := range map[string]string{
		"unlock with SWMKEY-1-abcdefgh failed":                          "unlock with (sensitive) failed",
		"join SWMTKN-1-abc-def":                                         "join (sensitive)",
		`Get "https://user:pass@host/place?X-Amz-Signature=abc": EOF`:   `Get "https://host/place?…": EOF`,
		"s3://bucket/place?awssdk=v2&secret=abc is away":                "s3://bucket/place?… is away",
		"-----BEGIN EC PRIVATE KEY-----\nabc\n-----END PRIVATE KEY----": "(sensitive)",
		"a\x1b[2Jb\r": "a [2Jb",
	} {
		if have := clean(text); have != want {
			t.Errorf("%q becomes %q, not %q", text, have, want)
		}
	}
	if long := clean(strings.Repeat("ä", longest)); len(long) > longest+len("…") {
		t.Errorf("%d bytes are written", len(long))
	}
}

type full struct{ tries int }

func (f *full) Write([]byte) (int, error) { f.tries++; return 0, errors.New("no space left on device") }

func TestFullDiskIsToldOnceAndEndsTheLog(t *testing.T) {
	var told []error
	w := &full{}
	defer To(w, func(err error) { told = append(told, err) })()
	Begin("host", "m1", "a").End(nil)
	Begin("host", "m1", "b").End(nil)
	if len(told) != 1 || w.tries != 1 {
		t.Errorf("told %v, after %d tries", told, w.tries)
	}
}

func TestOffCostsNothing(t *testing.T) {
	if n := testing.AllocsPerRun(100, func() { Begin("host", "m1", "a").End(nil) }); n != 0 || On() {
		t.Errorf("%v allocations, on: %v", n, On())
	}
}
