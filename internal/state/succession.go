package state

import (
	"slices"
	"strings"
)

// Succession is a node that takes the place of a lost one. What is empty stays as it is.
type Succession struct {
	FormerID, ID             string
	FormerHostname, Hostname string
	// IsHostnameShared reports that other hosts have Hostname too, so that constraints name the node by its ID.
	IsHostnameShared bool
}

// WithSuccessors returns placement constraints that name the successors of lost nodes. The constraints by
// which requeen has tied a service to its data are among them.
func WithSuccessors(constraints []string, list []Succession) []string {
	changed := slices.Clone(constraints)
	for i, c := range constraints {
		for _, s := range list {
			if next := s.rewrite(c); next != c {
				changed[i] = next
			}
		}
	}
	return changed
}

func (s Succession) rewrite(constraint string) string {
	key, operator, value := SplitConstraint(constraint)
	isNewID := isRenamed(s.FormerID, s.ID)
	isNewHostname := isRenamed(s.FormerHostname, s.Hostname)
	pin, home := "node.hostname"+operator+s.Hostname, HomeNamed(s.Hostname)
	if s.IsHostnameShared {
		pin, home = "node.id"+operator+s.ID, Home(s.ID)
	}
	canBeNamed := isNewHostname && home != ""
	switch {
	case isNewID && strings.EqualFold(key, "node.id") && strings.EqualFold(value, s.FormerID):
		return "node.id" + operator + s.ID
	case isNewID && constraint == homeMark+s.FormerID:
		return homeMark + s.ID
	case canBeNamed && strings.EqualFold(key, "node.hostname") && strings.EqualFold(value, s.FormerHostname):
		return pin
	case canBeNamed && strings.EqualFold(constraint, homeMark+string(HomeNamed(s.FormerHostname))):
		return homeMark + string(home)
	case isNewHostname && constraint == hostMark+s.FormerHostname:
		return hostMark + s.Hostname
	}
	return constraint
}

func isRenamed(former, next string) bool {
	return former != "" && next != "" && !strings.EqualFold(former, next)
}

// SplitConstraint returns the parts of a placement constraint; the operator is "" where it is none.
func SplitConstraint(constraint string) (key, operator, value string) {
	for _, operator := range []string{"==", "!="} {
		if key, value, found := strings.Cut(constraint, operator); found {
			return strings.TrimSpace(key), operator, strings.TrimSpace(value)
		}
	}
	return constraint, "", ""
}
