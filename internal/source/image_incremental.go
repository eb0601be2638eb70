package source

import (
	"context"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/repository"
)

// turns lets one goroutine at a time work under a name.
type turns struct{ slots sync.Map }

func (t *turns) take(ctx context.Context, name string) (release func(), err error) {
	slot, _ := t.slots.LoadOrStore(name, make(chan struct{}, 1))
	return ssh.Acquire(ctx, slot.(chan struct{})) //nolint:forcetypeassert // it holds nothing else
}

// storeImageByRestic names the snapshot that an earlier backup has of an image, or makes one. isThere reports that
// the node has the image.
func (r *Reader) storeImageByRestic(ctx context.Context, repo *repository.Repository, req ports.DataRequest, isThere bool,
	progress func(ports.StoreProgress)) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	release, err := r.images.take(ctx, repository.ResticOwner(*d)) // several nodes may have a tag each
	if err != nil {
		return out, err
	}
	defer release()
	in, err := r.openIncremental(ctx, repo, req)
	if err != nil {
		return out, err
	}
	snapshot, found, err := in.FindImage(ctx, d)
	if err != nil {
		return out, err
	}
	if found {
		out.Object, err = in.PutAhead(ctx, req.ID, snapshot)
		if d.Object = out.Object.Name; err == nil || !isThere {
			return out, err
		}
		if in, err = r.openIncremental(ctx, repo, req); err != nil { // a new one, if the check has found damage
			return out, err
		}
	}
	if isThere {
		return r.putStream(ctx, in, stream{Request: req}, progress)
	}
	if out.Object, found, err = repo.FindImage(ctx, d); found || err != nil { // from before the block was incremental
		return out, err
	}
	return out, imageGone(*d)
}
