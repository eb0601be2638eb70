package state

import (
	"slices"
	"strings"
)

// Succession is a node that takes the place of a lost one. What is empty stays as it is.
type Succession struct {
	FormerID, ID             string
	FormerHostname, Hostname string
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
	for _, n := range []struct{ key, former, next string }{
		{"node.id", s.FormerID, s.ID},
		{"node.hostname", s.FormerHostname, s.Hostname},
	} {
		isChanged := n.former != "" && n.next != "" && !strings.EqualFold(n.former, n.next)
		if isChanged && strings.EqualFold(key, n.key) && strings.EqualFold(value, n.former) {
			return n.key + operator + n.next
		}
	}
	for _, mark := range []struct{ prefix, former, next string }{
		{homeMark, s.FormerID, s.ID},
		{homeMark + byHostname, s.FormerHostname, s.Hostname},
		{hostMark, s.FormerHostname, s.Hostname},
	} {
		if mark.former != "" && mark.next != "" && constraint == mark.prefix+mark.former {
			return mark.prefix + mark.next
		}
	}
	return constraint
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
