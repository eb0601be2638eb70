package source

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
)

func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

func TestCheckDump(t *testing.T) {
	rows := strings.Repeat("1\tone\n", 100_000)
	postgres := "--\n-- PostgreSQL database dump\n--\n" + rows
	whole := postgres + "--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict " + strings.Repeat("k", 63) + "\n\n"
	maria := "/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19\n" + rows
	for name, c := range map[string]struct{ dump, problem string }{
		"whole":              {whole, ""},
		"whole in gzip":      {gzipped(whole), ""},
		"of an unknown form": {rows, ""},
		"of MariaDB":         {maria + "-- Dump completed on 2026-01-01\n", ""},
		"nothing":            {"", "empty"},
		"a line break":       {"\n", "empty"},
		"nothing in gzip":    {gzipped(""), "empty"},
		"nothing in zstd":    {"\x28\xb5\x2f\xfd\x24\x00\x01\x00\x00\x99\xe9\xd8\x51", "empty"},
		"without its end":    {postgres, "truncated"},
		"the same in gzip":   {gzipped(postgres), "truncated"},
		"half of a gzip":     {gzipped(whole)[:300], "truncated"},
		"half of MariaDB's":  {maria, "truncated"},
		"SQLite after error": {"PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nROLLBACK; -- due to errors\n", "truncated"},
	} {
		err := checkDumpComplete(strings.NewReader(c.dump))
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %v, want %q", name, err, c.problem)
		}
	}
}

func TestPiecesOfADump(t *testing.T) {
	for _, size := range []int{1, archive.DumpTarEntryBytes, 2*archive.DumpTarEntryBytes + 7} {
		dump := bytes.Repeat([]byte("abcdefg"), size)[:size]
		var pieces, back bytes.Buffer
		if err := errors.Join(archive.WriteDumpAsTar(&pieces, bytes.NewReader(dump), time.Now()), ExtractDump(&back, &pieces)); err != nil || !bytes.Equal(back.Bytes(), dump) {
			t.Errorf("%d bytes came back as %d: %v", size, back.Len(), err)
		}
	}
	lost := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if err := archive.WriteDumpAsTar(io.Discard, lost, time.Now()); err == nil {
		t.Error("a lost connection was taken for the end of the dump")
	}
}
