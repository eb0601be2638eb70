package store

import "context"

// readOnly is a store that refuses every change.
type readOnly struct {
	Store
	hiddenPrefix string
	refusal      error
}

// ReadOnly returns a view of s in which every change fails with refusal, and hiddenPrefix lists no objects. As finds only
// those optional interfaces of s that can't change anything.
func ReadOnly(s Store, hiddenPrefix string, refusal error) Store {
	return readOnly{s, hiddenPrefix, refusal}
}

func (r readOnly) Create(context.Context, string) (Writer, error)     { return nil, r.refusal }
func (r readOnly) CreateOnce(context.Context, string, []byte) error   { return r.refusal }
func (r readOnly) Remove(context.Context, string) error               { return r.refusal }
func (r readOnly) SyncDirectory(context.Context, string) error        { return r.refusal }
func (r readOnly) RemoveEmptyDirectory(context.Context, string) error { return r.refusal }

func (r readOnly) List(ctx context.Context, prefix string) ([]Object, error) {
	if prefix == r.hiddenPrefix {
		return nil, nil
	}
	return r.Store.List(ctx, prefix)
}

// onlyReads reports whether no method of the optional interface T can change a storage.
func onlyReads[T any]() bool {
	switch any((*T)(nil)).(type) {
	case *Remote, *RootLister, *URLSigner, *Versioned:
		return true
	}
	return false
}
