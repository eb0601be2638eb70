// Package document is what a plan says: its steps, what each is for, what they rest on, and
// what is shown with them.
//
// It is plain data, with what follows from the data alone. It must not decide what a plan
// holds: package plan does.
package document
