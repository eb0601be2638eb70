// Package savedtext reads text as the programs of people save it. Whoever reads a file that a
// person has written asks it, so that what is read in one place is read in all. It must not judge
// what the text says.
package savedtext

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

// Plain is a text in UTF-8 without what editors and shells of Windows make of it: a byte order
// mark in front, or UTF-16.
func Plain(data []byte) []byte {
	order, wide := wideOrder(data)
	if !wide {
		return bytes.TrimPrefix(data, []byte("\xef\xbb\xbf"))
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	return bytes.TrimPrefix([]byte(string(utf16.Decode(units))), []byte("\xef\xbb\xbf"))
}

// wideOrder tells UTF-16 by its byte order mark; without one by the zero in its first character,
// which no other text has.
func wideOrder(data []byte) (binary.ByteOrder, bool) {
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

// Lines is a Plain text whose lines end in \n: what runs on a host takes a \r for a part of the
// last word of a line.
func Lines(data []byte) []byte {
	return bytes.ReplaceAll(Plain(data), []byte("\r\n"), []byte("\n"))
}
