// Package savedtext normalises the encoding and line endings of text files that people have saved with an editor or a
// shell. All code that reads such a file should use it, so that the same encodings are accepted everywhere. It must not
// interpret the text.
package savedtext

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// ToUTF8 returns the text as UTF-8 without a byte order mark. It converts UTF-16, which some Windows editors and shells
// write.
func ToUTF8(data []byte) []byte {
	order, isUTF16 := detectUTF16(data)
	if !isUTF16 {
		return bytes.TrimPrefix(data, []byte("\xef\xbb\xbf"))
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return bytes.TrimPrefix([]byte(string(utf16.Decode(units))), []byte("\xef\xbb\xbf"))
}

// detectUTF16 reports whether data is UTF-16, and returns its byte order. It checks for a byte order mark, or else for
// a zero byte in the first character, which no other text has.
func detectUTF16(data []byte) (binary.ByteOrder, bool) {
	if len(data) < 2 || len(data)%2 != 0 {
		return nil, false
	}
	switch first, second := data[0], data[1]; {
	case first == 0xff && second == 0xfe, first != 0 && second == 0:
		return binary.LittleEndian, true
	case first == 0xfe && second == 0xff, first == 0 && second != 0:
		return binary.BigEndian, true
	}
	return nil, false
}

// ToUTF8WithUnixNewlines returns the text as UTF-8 without a byte order mark, and with each \r\n converted to \n.
// Programs on a host would take a \r as part of a line's last word.
func ToUTF8WithUnixNewlines(data []byte) []byte {
	return bytes.ReplaceAll(ToUTF8(data), []byte("\r\n"), []byte("\n"))
}
