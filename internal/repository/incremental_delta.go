package repository

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/restic"
)

// Difference is what a restored copy of a source lacks.
type Difference = restic.Difference

// Delta is a snapshot with what restored copies lack of a backup.
type Delta struct {
	ID    string
	repo  *Repository
	delta restic.Delta
	doing string
}

// Delta compares copies with the snapshot of a backup's object, and fills in their differences. It writes nothing.
func (r *Repository) Delta(ctx context.Context, id, name string, list []*Difference) (*Delta, error) {
	b, o, err := r.object(ctx, id, name)
	if err != nil {
		return nil, err
	}
	password, err := r.password(ctx, id, o, b.PlainStored, b.Recipients)
	if err != nil {
		return nil, err
	}
	d := &Delta{repo: r, doing: "reading " + o.Snapshot.Repository + " for backup " + id}
	if d.delta, err = r.restic(o.Snapshot.Repository, password).Delta(ctx, o.Snapshot.ID, list); err != nil {
		return nil, r.resticFailed(d.doing, err)
	}
	d.ID = d.delta.ID
	return d, nil
}

// Serve lets the restic that run starts on a host read the delta.
func (d *Delta) Serve(ctx context.Context, reads func(int64), run restic.Remote) error {
	var failed error // of the host
	_, err := d.delta.Serve(ctx, restic.Access{Snapshots: []string{d.ID}, Reads: reads}, func(ctx context.Context, password string, conn io.ReadWriter) error {
		failed = run(ctx, password, conn)
		return failed
	})
	if err == failed { //nolint:errorlint // the very error: the storage has not failed
		return err
	}
	return d.repo.resticFailed(d.doing, err)
}
