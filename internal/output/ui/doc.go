// Package ui is the page of requeen ui, and the overview as one file. It reads through [Store] alone, and writes every
// name as text. It uses no html/template, for which the linker would keep every method of the program.
package ui
