package host

import (
	"context"
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// SwapStaged ends some restores that RestoreData has staged, in one command. Their places must not lie in each other. It
// compares the staged trees with the places again, calls unused once, and then swaps them in order. It returns the
// set-asides of each restore that it has ended, also after an error.
//
// It fetches nothing. If a tree is gone or lacks data, it fails before it calls unused, and RestoreData continues from there.
func (h *Host) SwapStaged(ctx context.Context, all []DataRestore, unused func(context.Context) error) (asides [][]string, _ error) {
	g := all[0].Guard()
	c := ssh.Command{Script: scripts.SwapStagedData, Root: true,
		Args: []string{h.pool.stateDir(), g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID}}
	for _, r := range all {
		r.Unused, r.OnlyStage = unused, false
		args, err := h.restageArguments(ctx, r)
		if err != nil {
			return nil, err
		}
		c.Args = append(c.Args, args...)
	}
	out, err := h.runOnceUnused(ctx, c, unused)
	ended := strings.Split(out, "swapped=\n")
	for _, text := range ended[:len(ended)-1] {
		_, paths := parseRestored(text)
		asides = append(asides, paths)
	}
	return asides, err
}

// restageArguments returns the arguments of the command restage of restore_data.sh.
func (h *Host) restageArguments(ctx context.Context, r DataRestore) ([]string, error) {
	if err := r.validate(); err != nil {
		return nil, err
	}
	r, err := h.withExcludedFilesPreserved(ctx, r)
	if err != nil {
		return nil, err
	}
	helper, request := "", ""
	if h.prepareFileByFileRestore(ctx, r) {
		if helper, err = h.EnsureHelper(ctx); err != nil {
			return nil, err
		}
	}
	if helper != "" && r.Prepare == nil && !r.Snapshot.Tree.ForbidsHardLinks { // Any other tree was complete once staged.
		request = base64.StdEncoding.EncodeToString(r.stagingRequest().EncodeUnattended())
	}
	before, after := r.meta()
	return h.restoreCommand(r, "restage", newAttempt(), strconv.FormatInt(r.Bytes, 10), strconv.FormatInt(r.Files, 10),
		before, after, helper, request).Args, nil
}
