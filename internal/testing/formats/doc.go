// Package formats tests that today's code opens what earlier programs have stored. Its fixtures are frozen: see
// testdata/README.md.
package formats
