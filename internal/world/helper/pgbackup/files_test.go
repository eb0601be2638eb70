package pgbackup

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyUnloggedAndTemporaryRelationsAreOmitted(t *testing.T) {
	kept := strings.Fields("base/5/1638_init base/5/16384 base/5/16384.1 base/5/16384_vm base/6/1638 base/5/PG_VERSION")
	omitted := strings.Fields("base/5/1638 base/5/1638.12 base/5/1638_fsm base/5/1638_vm base/5/t3_16390")
	data := fstest.MapFS{}
	for _, file := range slices.Concat(kept, omitted) {
		data[file] = &fstest.MapFile{}
	}
	patterns, err := excludePatterns(data)
	if err != nil {
		t.Fatal(err)
	}
	for file := range data {
		isOmitted := slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, file)
			return matches
		})
		if isOmitted != slices.Contains(omitted, file) {
			t.Errorf("%s is omitted: %t", file, isOmitted)
		}
	}
}

func TestTornControlFileIsRefused(t *testing.T) {
	control := func(fill byte) []byte {
		fields := bytes.Repeat([]byte{fill}, 288)
		checksum := crc32.Checksum(fields, crc32.MakeTable(crc32.Castagnoli))
		return append(binary.NativeEndian.AppendUint32(fields, checksum), make([]byte, 7900)...)
	}
	if _, err := readControlFileUntilValid(fstest.MapFS{controlFile: {Data: control(1)}}); err != nil {
		t.Error(err)
	}
	torn := slices.Concat(control(2)[:64], control(1)[64:])
	if _, err := readControlFileUntilValid(fstest.MapFS{controlFile: {Data: torn}}); err == nil {
		t.Error("a torn file was accepted")
	}
}
