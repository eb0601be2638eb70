package cli

import (
	"slices"
	"strings"
	"testing"
)

// A digest that somebody copied from a plan is that plan's, however it came along.
func TestApprovalsAsTheyAreCopied(t *testing.T) {
	hash := strings.Repeat("0a", 32)
	for _, typed := range []string{"sha256:" + hash, hash, " sha256:" + hash + "\r\n", "SHA256:" + strings.ToUpper(hash), "Digest: sha256:" + hash, "`sha256:" + hash + "`"} {
		if have := normalizeDigest(typed); have != "sha256:"+hash {
			t.Errorf("%q is taken for %s", typed, have)
		}
	}
	if have := normalizeDigest(" "); have == "" {
		t.Error("a digest of blanks is taken for none, so that the plan would run without it")
	}
	if have := normalizeApprovalCodes([]string{"RQ120", " rq121", "122", "step:7"}); !slices.Equal(have, []string{"RQ120", "RQ121", "RQ122", "step:7"}) {
		t.Error(have)
	}
}
