package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/savedtext"
	"github.com/requeen/requeen/schema"
)

// keyFileSize is more than any file of keys has.
const keyFileSize = 64 << 10

// checkOut refuses a file for -out that requeen needs as it is: a name that the shell completed wrongly would
// replace the identity, and no backup could be opened any more. state is the observation that the command reads.
func (s *session) checkOut(out, state string, inputs []schema.Input) error {
	needed := []string{state}
	for _, in := range inputs {
		needed = append(needed, in.File)
	}
	for _, r := range s.cfg.Repositories {
		needed = append(needed, r.Identity)
	}
	why := ""
	switch {
	case out == "":
	case strings.HasSuffix(out, ".rq.hcl"), schema.MayHoldSecrets(out):
		why = "is the name of a file of the configuration"
	case holdsKey(out):
		why = "holds a private key"
	case slices.ContainsFunc(needed, func(path string) bool { return sameFile(path, out) }):
		why = "is a file that this command reads"
	}
	if why == "" {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen does not write to %q", out),
		Detail: "It " + why + ". Nothing was done.", Remedy: "give -out another name"}
}

// holdsKey tells whether a file has a private key or a token. A plan or an observation may have one in a label, and may be replaced.
func holdsKey(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	data, _ := io.ReadAll(io.LimitReader(f, keyFileSize))
	text := savedtext.Plain(data)
	return !bytes.Contains(text, []byte(`"format_version"`)) && diag.HasSecret(string(text))
}

func sameFile(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && x.Mode().IsRegular() && os.SameFile(x, y)
}
