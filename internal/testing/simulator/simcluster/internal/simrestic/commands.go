package simrestic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/requeen/requeen/internal/repository/restic"
)

// Run is a restic.InProcessProgram.
func Run(ctx context.Context, c restic.Command, served, source restic.Served) error {
	r, err := Open(ctx, served)
	if last := len(c.Args) - 1; err == nil {
		switch c.Args[0] {
		case "dump":
			err = r.Dump(c.Stdout, c.Args[last-1], c.Args[last])
		case "check":
			err = r.check()
		case "prune":
			err = r.prune()
		case "copy":
			err = r.copyFrom(source, c.Args[last])
		default:
			panic(fmt.Sprint("the simulated restic has no command ", c.Args))
		}
	}
	if err != nil && ctx.Err() == nil {
		return &restic.ExitError{Command: c.Args[0], Stderr: err.Error()}
	}
	return context.Cause(ctx)
}

// usedBlobs returns the blobs of some snapshots, by their IDs. It reads their directories, and no file contents.
func (r *Repository) usedBlobs(snapshotIDs []string) (map[string]blob, error) {
	used := map[string]blob{}
	for _, id := range snapshotIDs {
		root, err := r.find(id, "/")
		if err != nil {
			return nil, err
		}
		err = r.walk("", root, func(_ string, n node) error {
			for _, id := range append(n.Content, n.Subtree) {
				if b, isIndexed := r.blobs[id]; isIndexed {
					used[id] = b
				} else if id != "" {
					return errNoBlob
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return used, nil
}

func (r *Repository) blobsOfVisibleSnapshots() (map[string]blob, error) {
	ids, err := r.list("snapshots")
	if err != nil {
		return nil, err
	}
	return r.usedBlobs(ids)
}

func (r *Repository) check() error {
	stored, err := r.list("data")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.packs, func(p pack) bool { return !slices.Contains(stored, p.ID) }) {
		return errors.New("repository contains errors")
	}
	_, err = r.blobsOfVisibleSnapshots()
	return err
}

// prune removes the packs that have no used blob, after it has replaced the index. It repacks nothing.
func (r *Repository) prune() error {
	used, err := r.blobsOfVisibleSnapshots()
	if err != nil {
		return err
	}
	isUsed := map[string]bool{}
	for _, b := range used {
		isUsed[b.pack] = true
	}
	indexes, indexErr := r.list("index")
	packs, packErr := r.list("data")
	if err = errors.Join(indexErr, packErr); err == nil {
		err = addJSON(r, "index", index{slices.DeleteFunc(r.packs, func(p pack) bool { return !isUsed[p.ID] })})
	}
	for i := 0; err == nil && i < len(indexes); i++ {
		_, err = r.request(http.MethodDelete, "index/"+indexes[i], nil)
	}
	for i := 0; err == nil && i < len(packs); i++ {
		if !isUsed[packs[i]] {
			_, err = r.request(http.MethodDelete, "data/"+packs[i], nil)
		}
	}
	return err
}

func (r *Repository) copyFrom(served restic.Served, snapshotID string) error {
	source, err := Open(r.ctx, served)
	if err != nil {
		return err
	}
	used, err := source.usedBlobs([]string{snapshotID})
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(used)) {
		content, err := source.readBlob(id)
		if err != nil {
			return err
		}
		r.addBlob(used[id].Type, content)
	}
	s, err := readJSON[snapshot](source, "snapshots/"+snapshotID)
	if err != nil {
		return err
	}
	return r.saveSnapshot(s)
}
