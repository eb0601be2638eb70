package tarball

import (
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// found gives the one swarm directory that was taken, else says why there is none, or which
// there are.
func (c *collector) found() (Found, error) {
	list := c.whole()
	if len(list) == 0 {
		for _, at := range c.order { // a worker's, or what is left of a manager's: what it lacks is told of it
			if p := c.places[at]; len(c.links) == 0 && p.certificates {
				list = append(list, p)
			}
		}
	}
	switch {
	case len(list) == 1:
		return list[0].Found, nil
	case len(list) > 1:
		return Found{}, several(list)
	case c.only != "":
		return Found{}, refuse(fmt.Sprintf("The input has no swarm directory at %q", c.only), c.holds(),
			"omit -path to see which swarm directories the input has")
	}
	return Found{}, c.nothing()
}

func several(list []*place) error {
	var names []string
	for _, p := range list {
		name := p.Place
		if !p.Written.IsZero() {
			name += " (last written at " + p.Written.UTC().Format("2006-01-02 15:04") + " UTC)"
		}
		names = append(names, name)
	}
	const most = 10
	if more := len(names) - most; more > 0 {
		names = append(names[:most], fmt.Sprintf("and %d more", more))
	}
	return refuse(fmt.Sprintf("The input holds %d swarm directories", len(list)),
		"They are: "+strings.Join(names, "; ")+".", "choose one: -path="+list[len(list)-1].Place)
}

// nothing says why there is no swarm directory, as far as that can be told.
func (c *collector) nothing() error {
	const whole = "tar czf swarm.tar.gz -C $(docker info -f '{{.DockerRootDir}}') swarm"
	for _, name := range slices.Sorted(maps.Keys(c.links)) {
		return refuse(fmt.Sprintf("%q is a symbolic link, and its target is not in the input", name),
			fmt.Sprintf("The link points to %q, which holds the swarm's state on that host.", c.links[name]),
			"import a backup of that directory; tar -h follows links")
	}
	if len(c.inner) > 0 {
		return refuse("The only swarm directories in the input belong to engines in containers",
			"They are: "+strings.Join(c.inner[:min(len(c.inner), 10)], "; ")+".",
			"to import one of them, choose it: -path="+c.inner[0])
	}
	for _, name := range slices.Sorted(maps.Keys(c.empty)) {
		return refuse(fmt.Sprintf("The directory %q is empty", name),
			"The engine was not in a swarm, it keeps its data elsewhere, or its data disk was not mounted.",
			"on a manager that still runs, this makes an archive of the right directory: "+whole)
	}
	if c.packed != "" {
		return refuse(fmt.Sprintf("The input has no swarm directory, but contains the archive %q", c.packed),
			"That archive may hold one.", c.unpacks())
	}
	return refuse("The input has no swarm directory",
		"A swarm directory contains the directories certificates and raft. "+c.holds(),
		"use a backup of a manager's /var/lib/docker/swarm, such as this command makes: "+whole)
}

// unpacks is what to type to get at an archive that was found.
func (c *collector) unpacks() string {
	if c.from != "" {
		return "requeen backup import " + words.SingleQuoted(filepath.Join(c.from, c.packed))
	}
	return fmt.Sprintf("tar xOf FILE --wildcards %s | requeen backup import -",
		words.SingleQuoted("*"+asPattern.Replace(path.Base(c.packed))))
}

// asPattern writes a name such as swarm[1].tar as a pattern that fits it alone.
var asPattern = strings.NewReplacer(`\`, `\\`, `[`, `\[`, `*`, `\*`, `?`, `\?`)

// holds names the first of what there is.
func (c *collector) holds() string {
	if len(c.tops) == 0 {
		return "The input is empty."
	}
	return fmt.Sprintf("The input's top-level entries include %q.", c.tops)
}
