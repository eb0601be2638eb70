package host

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

// tinyProgram is an ELF header, and what Go notes in a program of the module example.com/requeen.
func tinyProgram(t *testing.T, machine elf.Machine, version string) string {
	t.Helper()
	return tinyCommand(t, machine, version, "requeen")
}

func tinyCommand(t *testing.T, machine elf.Machine, version, command string) string {
	t.Helper()
	const at = 128
	frame := strings.Repeat("-", 16)
	notes := append([]byte("\xff Go buildinf:\x08\x02"), make([]byte, 16)...)
	for _, text := range []string{"go1.26", frame + "path\texample.com/requeen/cmd/" + command + "\nmod\texample.com/requeen\t" + version + "\t\n" + frame} {
		notes = append(binary.AppendUvarint(notes, uint64(len(text))), text...)
	}
	var b bytes.Buffer
	if err := errors.Join(
		binary.Write(&b, binary.LittleEndian, elf.Header64{
			Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
			Type:  uint16(elf.ET_EXEC), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT), Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1,
		}),
		binary.Write(&b, binary.LittleEndian, elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_W),
			Off: at, Vaddr: at, Filesz: uint64(len(notes)), Memsz: uint64(len(notes))}),
	); err != nil {
		t.Fatal(err)
	}
	return b.String() + strings.Repeat("\x00", at-b.Len()) + string(notes)
}

// installedIn is the lookup of a requeen 1.2.0 for linux/amd64 in dir/bin.
func installedIn(dir, named string) *HelperBinaryFinder {
	return &HelperBinaryFinder{configuredPathList: named, runningBinary: &helperFile{path: dir + "/bin/requeen"}, runningPlatform: "linux/amd64",
		buildInfo: &debug.BuildInfo{Main: debug.Module{Path: "example.com/requeen", Version: "v1.2.0"}}}
}

func TestHelperLookup(t *testing.T) {
	arm, old, amd := tinyProgram(t, elf.EM_AARCH64, "v1.2.0"), tinyProgram(t, elf.EM_AARCH64, "v1.1.0"), tinyProgram(t, elf.EM_X86_64, "v1.2.0")
	const beside, lib = "bin/requeen-linux-arm64", "lib/requeen/requeen-linux-arm64"
	type files = map[string]string
	for name, c := range map[string]struct {
		files               files
		named, linked, arch string
		found, lack         string
	}{
		"its own system":            {files: files{"bin/requeen-linux-amd64": amd}, arch: "amd64", found: "bin/requeen"},
		"beside comes before lib":   {files: files{beside: arm, lib: arm}, arch: "arm64", found: beside},
		"an old one is passed over": {files: files{beside: old, lib: arm}, arch: "arm64", found: lib},
		"only an old one":           {files: files{lib: old}, arch: "arm64", lack: lib + " can't be used: it is requeen 1.1.0, and this one is 1.2.0"},
		"none":                      {arch: "arm64", lack: beside + " does not exist"},
		"misnamed":                  {files: files{beside: amd}, arch: "arm64", lack: "it is a program for linux/amd64"},
		"truncated":                 {files: files{beside: arm[:140]}, arch: "arm64", lack: "it is not a requeen binary"},
		"the linked version":        {files: files{beside: arm + "7.1\x00"}, linked: "7.1", arch: "arm64", found: beside},
		"another linked version":    {files: files{beside: arm + "7.10\x00"}, linked: "7.1", arch: "arm64", lack: "its requeen version differs from 7.1"},
		"a named file wins":         {files: files{"x": old, beside: arm}, named: "@x", arch: "arm64", found: "x"},
		"over this program too":     {files: files{"x": amd}, named: "@x", arch: "amd64", found: "x"},
		"only for its system":       {files: files{"x": arm}, named: "@x", arch: "amd64", found: "bin/requeen"},
		"a name with a colon":       {files: files{"x:y": arm}, named: "@x:y", arch: "arm64", found: "x:y"},
		"a list":                    {files: files{"x": amd, "y": arm}, named: "@x::@y", arch: "arm64", found: "y"},
		"a directory":               {files: files{"d/requeen-linux-arm64": arm, beside: arm}, named: "@d", arch: "arm64", found: "d/requeen-linux-arm64"},
		"an old one in a directory": {files: files{"d/requeen-linux-arm64": old}, named: "@d", arch: "arm64", lack: "1.1.0"},
		"a mistyped name":           {named: "@x", arch: "amd64", lack: "x can't be used: no such file"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for path, content := range c.files {
				write(t, filepath.Join(dir, path), content, 0o755)
			}
			hs := installedIn(dir, strings.ReplaceAll(c.named, "@", dir+"/"))
			hs.linkedVersion = c.linked
			switch f, lack := hs.findBinary("linux/"+c.arch, anyProgram); {
			case lack != nil && (c.lack == "" || !strings.Contains(lack.Reason(), c.lack)):
				t.Errorf("lacks: %s", lack.Reason())
			case lack == nil && f.path != filepath.Join(dir, c.found):
				t.Errorf("found %s", f.path)
			}
		})
	}
}

func digestOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func TestOnlyTheHostProgramOfTheSameBuildIsPreferred(t *testing.T) {
	small, arm := tinyCommand(t, elf.EM_X86_64, "v1.2.0", "requeen-host"), tinyCommand(t, elf.EM_AARCH64, "v1.2.0", "requeen-host")
	const running, beside, lib = "bin/requeen", "bin/requeen-host-linux-amd64", "lib/requeen/requeen-host-linux-amd64"
	type files = map[string]string
	for name, c := range map[string]struct {
		files         files
		named, helper string
		isUnlinked    bool
	}{
		"beside":                       {files: files{beside: small}, helper: beside},
		"none":                         {helper: running},
		"other code of that version":   {files: files{beside: small + "changed"}, helper: running},
		"other code is passed over":    {files: files{beside: small + "changed", lib: small}, helper: lib},
		"misnamed":                     {files: files{beside: arm}, helper: running},
		"after go install":             {files: files{beside: small}, isUnlinked: true, helper: running},
		"in a directory of RQ_HELPER":  {files: files{"d/requeen-host-linux-amd64": small}, named: "d", helper: "d/requeen-host-linux-amd64"},
		"named, but not for schedules": {files: files{"x": small}, named: "x", helper: "x"},
		"under the name of the whole":  {files: files{"d/requeen-linux-amd64": small}, named: "d", helper: running},
	} {
		dir := t.TempDir()
		for path, content := range c.files {
			write(t, filepath.Join(dir, path), content, 0o755)
		}
		hs := installedIn(dir, "")
		if c.named != "" {
			hs.configuredPathList = filepath.Join(dir, c.named)
		}
		if !c.isUnlinked {
			hs.hostProgramDigests = []string{digestOf(arm), digestOf(small)}
		}
		for need, want := range map[programNeed]string{anyProgram: c.helper, wholeProgram: running} {
			if f, lack := hs.findBinary("linux/amd64", need); lack != nil {
				t.Errorf("%s: %v", name, lack)
			} else if f.path != filepath.Join(dir, want) {
				t.Errorf("%s: found %s, want %s", name, f.path, want)
			}
		}
	}
}
