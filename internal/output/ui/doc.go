// Package ui implements the read-only web interface of "requeen ui", and its overview as a single HTML file.
//
// It reads only through [Store], and escapes every name. It does not use html/template, which would make the linker
// keep every method of the program.
package ui
