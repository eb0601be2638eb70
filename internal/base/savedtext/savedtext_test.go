package savedtext

import (
	"encoding/binary"
	"testing"
	"unicode/utf16"
)

func wide(order binary.AppendByteOrder, text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func TestLines(t *testing.T) {
	const want = "café 🤔\nb\r c\n"
	const windows = "café 🤔\r\nb\r c\r\n"
	for name, saved := range map[string]string{
		"plain":                 want,
		"Windows":               windows,
		"Notepad":               "\ufeff" + windows,
		"PowerShell":            wide(binary.LittleEndian, "\ufeff"+windows),
		"UTF-16, big end first": wide(binary.BigEndian, "\ufeff"+windows),
	} {
		if got := string(ToUTF8WithUnixNewlines([]byte(saved))); got != want {
			t.Errorf("%s: %q", name, got)
		}
	}
	for _, as := range []string{"", "a", "\xff", "caf\xe9\n", wide(binary.LittleEndian, "no mark")} {
		if got := string(ToUTF8([]byte(as))); got != as {
			t.Errorf("%q was changed to %q", as, got)
		}
	}
}
