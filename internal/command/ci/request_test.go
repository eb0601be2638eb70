package ci

import (
	"strings"
	"testing"
)

func TestBooleanFlagsAreNormalised(t *testing.T) {
	for flag, want := range map[string]string{
		"-backup":       "backup=true",
		"-backup=1":     "backup=true",
		"--cut-over=T":  "cut-over=true",
		"-backup=0":     "",
		"-create=false": "",
		"-files=0":      "files=0",
	} {
		if got := strings.Join(Request{flag}.canonicalFlags(), " "); got != want {
			t.Errorf("%s: got %q, want %q", flag, got, want)
		}
	}
}
