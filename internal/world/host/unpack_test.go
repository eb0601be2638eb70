package host

import (
	"bytes"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

const (
	accessList  = "system.posix_acl_access"
	defaultList = "system.posix_acl_default"
)

// listFor returns an access list that lets a user read, as the kernel stores it.
func listFor(user uint32) []byte {
	const nobody = 1<<32 - 1
	list := binary.LittleEndian.AppendUint32(nil, 2)
	for _, entry := range [][3]uint32{{1, 7, nobody}, {2, 5, user}, {4, 5, nobody}, {0x10, 5, nobody}, {0x20, 0, nobody}} { // kind, rights, ID
		list = binary.LittleEndian.AppendUint32(list, entry[0]|entry[1]<<16)
		list = binary.LittleEndian.AppendUint32(list, entry[2])
	}
	return list
}

// The archive is that of a host on which the name root has another number. The place has lists of its own.
func TestAccessListsComeBackByNumber(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	write(t, from+"/shared/listed", "row", 0o640)
	write(t, from+"/shared/plain", "row", 0o640)
	write(t, from+"/plain", "row", 0o640)
	const user = 4321
	for _, err := range []error{
		syscall.Setxattr(from+"/shared/listed", accessList, listFor(user), 0), syscall.Setxattr(from+"/shared", defaultList, listFor(user), 0),
		syscall.Setxattr(to, accessList, listFor(99), 0), syscall.Setxattr(to, defaultList, listFor(99), 0),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(dir, script string, input []byte) []byte {
		cmd := exec.Command("sh", "-c", script)
		cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(input), os.Stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return out
	}
	archive := run(from, scripts.JoinEmbeddedScripts("tar_options")+"tar_options; set -f; tar $options .", nil)
	run(to, scripts.JoinEmbeddedScripts("unpack")+"unpack_here", bytes.ReplaceAll(archive, []byte("user:4321:"), []byte("user:root:")))
	read := func(file, name string) []byte {
		list := make([]byte, 100)
		n, _ := syscall.Getxattr(file, name, list)
		return list[:max(n, 0)]
	}
	for _, file := range []string{".", "plain", "shared", "shared/listed", "shared/plain"} {
		for _, name := range []string{accessList, defaultList} {
			if was, is := read(filepath.Join(from, file), name), read(filepath.Join(to, file), name); !bytes.Equal(was, is) {
				t.Errorf("%s of %s was %x and is %x", name, file, was, is)
			}
		}
	}
}
