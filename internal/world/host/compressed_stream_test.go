package host

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

// A raft log is mostly zeros, and goes over the line in a hundredth of its size, by whatever the host has.
func TestPackedOnTheHost(t *testing.T) {
	log := append([]byte("the log"), make([]byte, 8<<20)...)
	_, after, _ := strings.Cut(scripts.JoinEmbeddedScripts("guard"), "\npacked() {")
	body, _, _ := strings.Cut(after, "\n}\n")
	for tool, most := range map[string]int{"zstd": len(log) / 1000, "gzip": len(log) / 100, "": len(log)} {
		tools := t.TempDir()
		for _, name := range []string{"cat", "sh", tool} {
			if name == "" {
				continue
			}
			if name == "zstd" { // few machines that build requeen have it
				byZstd(t, tools, log)
				continue
			}
			at, err := exec.LookPath(name)
			if err != nil {
				t.Fatalf("this machine has no %s: %v", name, err)
			}
			if err := os.Symlink(at, filepath.Join(tools, name)); err != nil {
				t.Fatal(err)
			}
		}
		run := func(script string) ([]byte, error) {
			sh := exec.Command("sh", "-c", "reads_zstd=1\npacked() {"+body+"\n}\n"+script)
			sh.Env, sh.Stdin = []string{"PATH=" + tools}, bytes.NewReader(log)
			return sh.Output()
		}
		sent, err := run("packed cat")
		if err != nil || len(sent) > most {
			t.Errorf("with %q: %d bytes are sent, and %d are enough: %v", tool, len(sent), most, err)
		}
		u := &decompressingReader{stream: io.NopCloser(bytes.NewReader(sent)), newZstdDecoder: readsZstd}
		if came, err := io.ReadAll(u); err != nil || !bytes.Equal(came, log) || u.Close() != nil {
			t.Errorf("with %q: %d bytes came of %d: %v", tool, len(came), len(log), err)
		}
		if tool != "" { // cut on the way
			if came, err := io.ReadAll(&decompressingReader{stream: io.NopCloser(bytes.NewReader(sent[:len(sent)/2])), newZstdDecoder: readsZstd}); err == nil {
				t.Errorf("with %q: half of it passes for whole, with %d bytes", tool, len(came))
			}
		}
		if _, err := run("packed sh -c 'cat; exit 3'; [ $? -eq 3 ] || exit 9"); err != nil {
			t.Errorf("with %q: the command's own end is lost: %v", tool, err)
		}
	}
	// Ones that do not run: 1 is tar's word for a file that changed, and nothing would pass for all.
	tools := t.TempDir()
	write(t, filepath.Join(tools, "zstd"), "#!/bin/sh\nexit 1\n", 0o755)
	byGzip := exec.Command("sh", "-c", "reads_zstd=1\npacked() {"+body+"\n}\npacked true")
	byGzip.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH")}
	if sent, err := byGzip.Output(); err != nil || !bytes.HasPrefix(sent, []byte("\x1f\x8b")) {
		t.Errorf("a zstd that does not start keeps gzip from packing: %q, %v", sent, err)
	}
	write(t, filepath.Join(tools, "gzip"), "#!/bin/sh\nexit 1\n", 0o755)
	sh := exec.Command("sh", "-c", "reads_zstd=1\npacked() {"+body+"\n}\npacked true")
	sh.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH")}
	var exit *exec.ExitError
	if err := sh.Run(); !errors.As(err, &exit) || exit.ExitCode() <= 1 {
		t.Errorf("gzip failed, and the command ends with %v", err)
	}
}

// byZstd puts a program of this name into a directory, which answers its input with content, packed.
func byZstd(t *testing.T, dir string, content []byte) {
	t.Helper()
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "packed"), string(z.EncodeAll(content, nil)), 0o644)
	write(t, filepath.Join(dir, "zstd"), "#!/bin/sh\ncat >/dev/null\nexec cat "+filepath.Join(dir, "packed")+"\n", 0o755)
}

func readsZstd(r io.Reader) (io.ReadCloser, error) {
	z, err := zstd.NewReader(r)
	if err != nil {
		return nil, err
	}
	return z.IOReadCloser(), nil
}
