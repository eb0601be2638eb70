// Package savedtext normalises the encoding and line endings of text files that people have saved with an editor or a
// shell. All code that reads such a file should use it, so that the same encodings are accepted everywhere. It must not
// interpret the text.
package savedtext

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ToUTF8 returns the text without a byte order mark. If the mark is that of UTF-16, which some Windows editors and
// shells write, it converts the text to UTF-8. Text without a mark stays as it is, even if it is invalid.
func ToUTF8(data []byte) []byte {
	// Neither transformer can fail: the UTF-16 decoder replaces what is invalid.
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return text
}

// ToUTF8WithUnixNewlines returns the text as UTF-8 without a byte order mark, and with each \r\n converted to \n.
// Programs on a host would take a \r as part of a line's last word.
func ToUTF8WithUnixNewlines(data []byte) []byte {
	return bytes.ReplaceAll(ToUTF8(data), []byte("\r\n"), []byte("\n"))
}
