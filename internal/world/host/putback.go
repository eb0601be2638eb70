package host

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"strconv"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/putback"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// FilesRestore puts single files back into a place that may be in use.
type FilesRestore struct {
	Guard
	ID      string // of the host's record
	Place   string
	Mounted MountedVolume
	Paths   []string // relative to the place
	Bytes   int64
	// Write writes a tar archive of the files, with the directories above them. After an error none of it is used.
	Write func(io.Writer) error
	// Replacing is called once all is unpacked. Its error ends the restore with nothing moved.
	Replacing func() error
}

// FilesRestored says what came of a FilesRestore, also of one that has failed.
type FilesRestored = putback.Answer

// RestoreFiles unpacks the files beside their place, and then moves them into it. It can be repeated.
func (h *Host) RestoreFiles(ctx context.Context, r FilesRestore) (FilesRestored, error) {
	if err := errors.Join(checkName("restore ID", r.ID), checkName("cluster", r.Cluster), checkToken(r.Token)); err != nil {
		return FilesRestored{}, err
	}
	q := putback.Request{Act: putback.Begin, Dir: h.pool.stateDir(), ID: r.ID, Cluster: r.Cluster, Attempt: rand.Text()[:8],
		Place: r.Place, Volume: r.Mounted.Name, Witness: r.Mounted.Witness, Paths: r.Paths, Bytes: r.Bytes}
	begun, err := h.putBack(ctx, r.Guard, q)
	if err != nil {
		return begun, err
	}
	if err = h.unpackFiles(ctx, r, begun.Stage); err == nil {
		err = r.Replacing()
	}
	if q.Act = putback.Finish; err != nil {
		q.Act = putback.Drop
	}
	done, endErr := h.putBack(ctx, r.Guard, q)
	return done, cmp.Or(err, endErr)
}

func (h *Host) unpackFiles(ctx context.Context, r FilesRestore, stage string) error {
	archive, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := r.Write(w)
		_ = w.CloseWithError(err)
		written <- err
	}()
	c := h.putBackCommand(r.Guard, "unpack", stage)
	c.Stdin = archive
	err := h.refused(h.Run(ctx, c))
	if err == nil { // tar may stop reading before the end mark's last block
		_, _ = io.Copy(io.Discard, archive)
	}
	_ = archive.CloseWithError(errUploadEnded)
	if why := <-written; why != nil && (err == nil || !errors.Is(why, errUploadEnded)) {
		return why
	}
	return err
}

func (h *Host) putBack(ctx context.Context, g Guard, q putback.Request) (a putback.Answer, err error) {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return a, err
	}
	request, _ := json.Marshal(q) // of texts and numbers
	c := h.putBackCommand(g, "helper", helper)
	c.Stdin = bytes.NewReader(request)
	out, err := h.Output(ctx, c)
	if err != nil {
		return a, h.refused(err)
	}
	if err = json.Unmarshal([]byte(words.LastLine(out)), &a); err == nil && a.Failure != "" {
		err = errors.New(a.Failure)
	}
	return a, err
}

func (h *Host) putBackCommand(g Guard, act, argument string) ssh.Command {
	return ssh.Command{Script: scripts.PutBack, Root: true, Args: []string{h.pool.stateDir(), g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID, act, argument}}
}
