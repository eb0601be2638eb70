// Package output contains the packages that render requeen's results for people and programs. None of them changes a
// cluster.
//
//   - layout is the model of sections, tables, diffs and diagnostics, and renders it as text, Markdown and HTML.
//   - view renders plans, runs and findings as text, JSON, a pull request's comment, and metrics.
//   - terminal manages the standard streams, interrupts, and the exit status of an error.
//   - ui implements the web interface, with its calendar of backups.
package output
