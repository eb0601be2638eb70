// Package protection summarises the settings that determine how well each backup block protects data, and compares them
// with a recorded summary. The package performs no I/O, and no summary contains a secret.
package protection
