package view

import "fmt"

// LeftToDo writes the outcome of a move, and the things that are left to the user.
func (s Screen) LeftToDo(outcome string, left []string) {
	s.printf("\n%s\nLeft to you:\n", s.paint(green, plain(outcome)))
	for i, text := range left {
		s.labelled("  ", fmt.Sprintf("%d.", i+1), text)
	}
}
