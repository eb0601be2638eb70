package engine

import (
	"strings"
	"testing"
)

func TestMessagesOfALoad(t *testing.T) {
	const loaded = `{"stream":"Loaded image ID: sha256:0a1b\n"}` + "\r\n"
	for name, c := range map[string]struct{ messages, id, failure string }{
		"loaded":       {loaded, "sha256:0a1b", ""},
		"refused":      {`{"errorDetail":{"message":"no space left"},"error":"no space left"}`, "", "no space left"},
		"not unpacked": {loaded + `{"stream":"Error unpacking image sha256:0a1b: no space left\n"}`, "", "no space left"},
		"interrupted":  {loaded + `{"stre`, "", "unexpected EOF"},
		"silent":       {"", "", "no image"},
	} {
		id, err := parseLoadedImageID(strings.NewReader(c.messages))
		if id != c.id || (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%s: %q, %v", name, id, err)
		}
	}
}
