package state

// ReplaceLostHostAdvice returns the procedure that replaces the host of a declared node. All messages about a dead node use
// it, so that they agree.
func ReplaceLostHostAdvice(node string) string {
	return "If " + node + " is gone for good, put a new host's address in its node block, and then: requeen apply"
}
