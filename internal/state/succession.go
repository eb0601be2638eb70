package state

import "strings"

// Succession is a node that takes the place of a lost one. What is empty stays as it is.
type Succession struct {
	FormerID, ID             string
	FormerHostname, Hostname string
	// IsHostnameShared reports that other hosts have Hostname too, so that constraints name the node by its ID.
	IsHostnameShared bool
}

// Rewrite returns a placement constraint, which is given with its parts, as it names the successor.
func (s Succession) Rewrite(constraint, key, operator, value string) string {
	isNewID := isRenamed(s.FormerID, s.ID)
	isNewHostname := isRenamed(s.FormerHostname, s.Hostname)
	if !isNewID && !isNewHostname {
		return constraint
	}
	pin, home := "node.hostname"+operator+s.Hostname, HomeNamed(s.Hostname)
	if s.IsHostnameShared {
		pin, home = "node.id"+operator+s.ID, Home(s.ID)
	}
	canBeNamed := isNewHostname && home != ""
	switch {
	case isNewID && key == "node.id" && strings.EqualFold(value, s.FormerID):
		return "node.id" + operator + s.ID
	case isNewID && constraint == homeMark+s.FormerID:
		return homeMark + s.ID
	case canBeNamed && key == "node.hostname" && strings.EqualFold(value, s.FormerHostname):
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
