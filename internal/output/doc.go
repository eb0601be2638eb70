// Package output has what a person or a program gets to see. It changes nothing.
//
//   - layout is the model of sections, tables, diffs and diagnostics, and renders it as text, Markdown and HTML.
//   - view lays out plans, runs and findings: as text, JSON, the comment on a pull request, and metrics.
//   - terminal has the standard streams, interrupts, and the exit status of an error.
//   - ui is the web page, with its calendar of nights.
package output
