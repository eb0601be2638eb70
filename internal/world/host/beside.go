package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Beside gives directories the names by which they can be compared with a place as text:
// one that is the place, lies in it or holds it, by its device and inode, is called so,
// whatever links and mounts lead to it. The names of others are without links.
func (h *Host) Beside(ctx context.Context, machineID, place string, dirs []string) (map[string]string, error) {
	names, err := h.BesideEach(ctx, machineID, []string{place}, dirs)
	return names[place], err
}

func hasLineBreak(p string) bool { return strings.ContainsAny(p, "\x00\n\r") }

// BesideEach is Beside for several places, by place. The host can't be asked about a directory with a line break in its
// path, so that keeps its name.
func (h *Host) BesideEach(ctx context.Context, machineID string, places, dirs []string) (map[string]map[string]string, error) {
	if machineID == "" {
		return nil, errors.New("host: no machine ID was given")
	}
	all := slices.Concat(places, slices.DeleteFunc(slices.Clone(dirs), hasLineBreak))
	for _, p := range all {
		if !path.IsAbs(p) || hasLineBreak(p) {
			return nil, fmt.Errorf("host: %q is not an absolute path without line breaks", p)
		}
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.PrintAncestorInodes, Args: []string{machineID}, Stdin: strings.NewReader(strings.Join(all, "\n") + "\n"), Root: true})
	if err != nil {
		return nil, h.refused(err)
	}
	chains := parseChains(out)
	if len(chains) == 0 {
		chains = parseAtOnce(out, all)
	}
	for _, p := range all {
		if len(chains[p]) == 0 {
			return nil, fmt.Errorf("%s: the host did not report what %s resolves to", h.Target().Name, p)
		}
	}
	names := map[string]map[string]string{}
	for _, place := range places {
		names[place] = map[string]string{}
		for _, dir := range dirs {
			names[place][dir] = dir
			if !hasLineBreak(dir) {
				names[place][dir] = beside(place, chains[place], chains[dir])
			}
		}
	}
	return names, nil
}

// rung is a directory in the way from one up to the root. One that is not there has no ID.
type rung struct {
	id   string // device and inode
	path string // without links
}

// parseChains reads what beside.sh prints: by path the directory itself, and all above it.
func parseChains(text string) map[string][]rung {
	chains, of := map[string][]rung{}, ""
	for _, line := range strings.Split(text, "\n") {
		word, rest, _ := strings.Cut(line, " ")
		chain := chains[of]
		switch {
		case word == "of":
			of = rest
		case of == "":
		case word == "is":
			chains[of] = []rung{{path: rest}}
		case word == "at" && len(chain) > 0:
			id, p, _ := strings.Cut(rest, " ")
			if chain[0].path == p {
				chain[0].id = id
			} else {
				chains[of] = append(chain, rung{id, p})
			}
		}
	}
	return chains
}

// parseAtOnce is parseChains where beside.sh has answered for all paths at once: the directories that are there, and
// then each path without links, in their order.
func parseAtOnce(text string, paths []string) map[string][]rung {
	ids, chains := map[string]string{}, map[string][]rung{}
	var places []string
	for line := range strings.SplitSeq(text, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "known":
			id, p, _ := strings.Cut(rest, " ")
			ids[p] = id
		case "real":
			places = append(places, rest)
		}
	}
	if len(places) != len(paths) {
		return nil
	}
	for i, p := range places {
		chain := []rung{{ids[p], p}}
		for ; p != path.Dir(p); p = path.Dir(p) {
			if above := path.Dir(p); ids[above] != "" {
				chain = append(chain, rung{ids[above], above})
			}
		}
		chains[paths[i]] = chain
	}
	return chains
}

// beside is what a directory is called beside a place.
func beside(name string, place, dir []rung) string {
	for _, r := range dir {
		if r.id != "" && r.id == place[0].id {
			return path.Join(name, strings.TrimPrefix(dir[0].path, r.path))
		}
	}
	for _, r := range place {
		if r.id != "" && r.id == dir[0].id {
			return name
		}
		name = path.Dir(name)
	}
	return dir[0].path
}
