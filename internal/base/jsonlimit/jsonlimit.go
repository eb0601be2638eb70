// Package jsonlimit refuses JSON documents with more items than a document of their size can reasonably have. Three
// bytes of JSON can take kilobytes of memory, so a limit on the bytes alone does not protect a decoder.
package jsonlimit

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"sync"
)

// The items of a document may take baseBytes of memory, and bytesPerByte more for each of its bytes, up to maxBytes.
// What requeen writes takes less than a quarter of that.
const (
	baseBytes    = 1 << 20
	bytesPerByte = 16
	maxBytes     = 1 << 30
)

// maxDepth is the nesting that encoding/json accepts.
const maxDepth = 10_000

// ErrTooManyItems reports that decoding a document would take too much memory.
var ErrTooManyItems = errors.New("it has too many items")

// Unmarshal is json.Unmarshal for a document that passes Check.
func Unmarshal[T any](document []byte, value *T) error {
	if err := Check[T](document); err != nil {
		return err
	}
	return json.Unmarshal(document, value)
}

// Check returns ErrTooManyItems if the items of the document's lists and maps would take too much memory in a T. It
// decodes nothing, and leaves syntax errors to the decoder.
func Check[T any](document []byte) error {
	left := min(baseBytes+bytesPerByte*int64(len(document)), maxBytes)
	open := []container{{item: reflect.TypeFor[T]()}}
	var key []byte // the most recent string, with its quotes
	for i := 0; i < len(document) && len(open) <= maxDepth+1; i++ {
		in := open[len(open)-1]
		switch document[i] {
		case '"':
			start := i
			for i++; i < len(document) && document[i] != '"'; i++ {
				if document[i] == '\\' {
					i++
				}
			}
			key = document[start:min(i+1, len(document))]
		case '[', '{':
			inner, bytes := containerFor(in.typeOfMember(key))
			open = append(open, inner)
			left -= bytes
			if !isEmpty(document[i:]) {
				left -= inner.itemBytes
			}
		case ']', '}':
			open = open[:max(1, len(open)-1)]
		case ',':
			left -= in.itemBytes
		}
		if left < 0 {
			return ErrTooManyItems
		}
	}
	return nil
}

// isEmpty reports whether the list or object at the start of text is written as [] or {}.
func isEmpty(text []byte) bool { return len(text) > 1 && (text[1] == ']' || text[1] == '}') }

// container describes what a JSON list or object is decoded into. It is the zero value if nothing is.
type container struct {
	item      reflect.Type // item is the type of the items of a slice or map.
	itemBytes int64
	fields    map[string]reflect.Type // fields has the types of a struct's fields, by their folded keys.
}

// containerFor returns the container for a type, which may be nil, and the bytes that its pointers allocate.
func containerFor(t reflect.Type) (c container, bytes int64) {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
		bytes += int64(t.Size())
	}
	switch {
	case t == nil:
	case t.Kind() == reflect.Struct:
		c.fields = fieldsOf(t)
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Map:
		c.item, c.itemBytes = t.Elem(), int64(t.Elem().Size())
	}
	return c, bytes
}

func (c container) typeOfMember(quotedKey []byte) reflect.Type {
	if c.fields == nil || len(quotedKey) < 2 {
		return c.item
	}
	if t, isKnown := c.fields[string(quotedKey[1:len(quotedKey)-1])]; isKnown {
		return t
	}
	var key string
	_ = json.Unmarshal(quotedKey, &key) // The decoder reports an invalid key.
	return c.fields[fold(key)]
}

// fold returns the same text for all keys that encoding/json takes for the same field.
func fold(key string) string { return strings.ToLower(strings.ToUpper(key)) }

var fieldsByStruct sync.Map

func fieldsOf(t reflect.Type) map[string]reflect.Type {
	if known, isKnown := fieldsByStruct.Load(t); isKnown {
		return known.(map[string]reflect.Type)
	}
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if key == "" {
			key = f.Name
		}
		if f.IsExported() {
			fields[fold(key)] = f.Type
		}
	}
	fieldsByStruct.Store(t, fields)
	return fields
}
