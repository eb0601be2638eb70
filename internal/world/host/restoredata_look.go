package host

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// DataPlace is how a place stands that a restore of data is for.
type DataPlace struct {
	// Replaced tells that the restore has put its data there.
	Replaced bool
	// Filled tells that the place holds anything, or does once the restore is forgotten.
	Filled bool
	// WasEmpty tells that it held nothing when the restore began there.
	WasEmpty bool
}

// LookData tells what a restore has made of its place so far. It changes nothing.
func (h *Host) LookData(ctx context.Context, r DataRestore) (DataPlace, error) {
	if err := r.names(); err != nil {
		return DataPlace{}, err
	}
	said, _, err := h.dataCommand(ctx, r, nil, "look")
	return DataPlace{Replaced: said == "restored", Filled: said != "empty", WasEmpty: said == "came"}, err
}

// ForgetData gives a restore up: what it has unpacked beside its place goes, and the place
// holds what it held before. One that has put its data there is ended instead, and
// replaced is true. It may be called again, and for a restore that the host does not know.
func (h *Host) ForgetData(ctx context.Context, r DataRestore) (replaced bool, err error) {
	if err := r.names(); err != nil {
		return false, err
	}
	if err := checkToken(r.Token); err != nil {
		return false, err
	}
	said, _, err := h.dataCommand(ctx, r, nil, "forget")
	return said == "restored", err
}

// parseDataRestores reads the lines of list_data_asides on restores, sorted by ID.
func parseDataRestores(lines []string) []state.HostRestore {
	var list []state.HostRestore
	for _, line := range lines {
		f := strings.SplitN(line, " ", 7)
		if len(f) != 7 {
			continue
		}
		r := state.HostRestore{ID: f[0], Phase: state.RestorePhase(f[1]), WasEmpty: f[2] == "empty", Place: f[6]}
		inode, born, _ := strings.Cut(f[5], ":")
		r.DoneAt, r.Directory = unixTime(f[4]), state.DirectoryIdentity{Inode: inode, BornAt: parseBirthTime(born)}
		r.IsPartial = f[2] == "-" || strings.HasPrefix(f[2], "left-") // the record of single files has no beginning
		if f[3] != "-" {
			r.Cluster = f[3]
		}
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b state.HostRestore) int { return strings.Compare(a.ID, b.ID) })
	return list
}
