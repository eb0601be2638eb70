package state

import "strings"

// Succession describes the replacement of a lost node by another one, so that placement constraints can be rewritten.
// Constraints on an ID or a hostname are left unchanged if its former or its new value is empty.
type Succession struct {
	FormerID, ID             string // the swarm node IDs of the lost node and of its replacement
	FormerHostname, Hostname string // the hostnames of the lost node and of its replacement
	// IsHostnameShared reports that other hosts also have Hostname, so constraints must refer to the new node by its
	// ID.
	IsHostnameShared bool
}

// Rewrite returns a placement constraint with its reference to the lost node replaced by one to the new node. It
// returns any other constraint unchanged. key, operator and value are the parsed parts of constraint.
func (s Succession) Rewrite(constraint, key, operator, value string) string {
	isNewID := areKnownAndDifferentNames(s.FormerID, s.ID)
	isNewHostname := areKnownAndDifferentNames(s.FormerHostname, s.Hostname)
	if !isNewID && !isNewHostname {
		return constraint
	}
	successorConstraint, home := "node.hostname"+operator+s.Hostname, HomeNamed(s.Hostname)
	if s.IsHostnameShared {
		successorConstraint, home = "node.id"+operator+s.ID, Home(s.ID)
	}
	rewritesHostname := isNewHostname && home != ""
	switch {
	case isNewID && key == "node.id" && strings.EqualFold(value, s.FormerID):
		return "node.id" + operator + s.ID
	case isNewID && constraint == homeMark+s.FormerID:
		return homeMark + s.ID
	case rewritesHostname && key == "node.hostname" && strings.EqualFold(value, s.FormerHostname):
		return successorConstraint
	case rewritesHostname && strings.EqualFold(constraint, homeMark+string(HomeNamed(s.FormerHostname))):
		return homeMark + string(home)
	case isNewHostname && constraint == hostMark+s.FormerHostname:
		return hostMark + s.Hostname
	}
	return constraint
}

// areKnownAndDifferentNames reports whether both names are known, and differ by more than case.
func areKnownAndDifferentNames(former, next string) bool {
	return former != "" && next != "" && !strings.EqualFold(former, next)
}
