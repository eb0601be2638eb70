package archive

import (
	"bytes"
	"io"
	"os/exec"
	"testing"
)

func TestASubtreeUnpacksAsASourceOfItsOwn(t *testing.T) {
	dir := t.TempDir()
	shell := func(stdin io.Reader, script string) []byte {
		t.Helper()
		var stderr bytes.Buffer
		c := exec.Command("sh", "-exc", script)
		c.Dir, c.Stdin, c.Stderr = dir, stdin, &stderr
		out, err := c.Output()
		if err != nil {
			t.Fatalf("%v\n%s%s", err, out, &stderr)
		}
		return out
	}
	whole := shell(nil, `mkdir -p all/a/wiki all/a/wiki2; cd all/a/wiki; chmod 710 .; echo other >../wiki2/file
echo text >conf; echo twice >one; ln one two; ln -s ../wiki2 link; truncate -s 8M holes; echo end >>holes
for n in $(seq 85 105); do echo $n >$(printf "%0${n}d" 0); done
tar --format=posix --sparse -C ../.. -cf - .`)
	for top, check := range map[string]string{
		"a/wiki":      `diff -r --no-dereference all/a/wiki out; [ $(stat -c %a out) = 710 ]; [ out/one -ef out/two ]`,
		"a/wiki/conf": `[ "$(ls -A out)" = conf ]; cmp out/conf all/a/wiki/conf`,
	} {
		var part bytes.Buffer
		if err := CopySubtree(&part, bytes.NewReader(whole), top); err != nil || part.Len() > len(whole) {
			t.Fatalf("%s: %d bytes of %d, %v", top, part.Len(), len(whole), err)
		}
		shell(&part, "rm -rf out; mkdir out; tar -C out -xpf -; "+check)
	}
	if CopySubtree(io.Discard, bytes.NewReader(whole[:4*tarBlock]), "a/wiki") == nil {
		t.Error("a truncated archive passes for a whole one")
	}
}
