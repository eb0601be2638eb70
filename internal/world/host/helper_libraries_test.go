//go:build slow

package host

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestHelperThatNeedsLibraries: what go install makes beside a C compiler does not start on a host with an
// older C library. Here it is one whose loader is not there at all.
func TestHelperThatNeedsLibraries(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("bin/uname"), "#!/bin/sh\necho Linux x86_64\n", 0o755)
	const loader = "/no-such-loader\x00"
	var program bytes.Buffer
	if err := errors.Join(
		binary.Write(&program, binary.LittleEndian, elf.Header64{
			Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
			Type:  uint16(elf.ET_EXEC), Machine: uint16(elf.EM_X86_64), Version: uint32(elf.EV_CURRENT),
			Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1,
		}),
		binary.Write(&program, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_INTERP), Off: 64 + 56, Filesz: uint64(len(loader))}),
	); err != nil {
		t.Fatal(err)
	}
	write(t, f.Path("linked"), program.String()+loader, 0o755)
	_, err := f.host(t, ssh.Target{}, Options{HelperPathList: f.Path("linked")}).EnsureHelper(t.Context())
	if err == nil || !strings.Contains(err.Error(), "does not run on the host") || !strings.Contains(err.Error(), "CGO_ENABLED=0") {
		t.Errorf("got %v", err)
	}
}
