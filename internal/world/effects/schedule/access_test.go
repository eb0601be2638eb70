package schedule

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host"
)

func TestStorageBoxNeedsPort23(t *testing.T) {
	for login, want := range map[host.SFTPLogin]bool{
		{Host: "u1.your-storagebox.de", Port: 22}: true,
		{Host: "u1.your-storagebox.de", Port: 23}: false,
		{Host: "nas", Port: 22}:                   false,
	} {
		if f := describeLoginFailure("box", "m1", "key", login, nil, errors.New("refused")); strings.Contains(f.remedy, ":23/~/") != want {
			t.Errorf("%+v: %s", login, f.remedy)
		}
	}
}
