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

// FilesRestore describes a restore of individual files into a directory that may be in use.
type FilesRestore struct {
	Guard
	// ID identifies the record that the host keeps of the restore.
	ID string
	// TargetDir is the directory into which the files are restored.
	TargetDir string
	// TemporaryMount is set for a volume that is mounted on the directory only while a container uses it.
	TemporaryMount MountedVolume
	// RelativePaths are the files to restore, relative to the target directory.
	RelativePaths []string
	Bytes         int64
	// WriteArchive writes a tar archive of the files and their parent directories. If it returns an error, nothing of the
	// archive is used.
	WriteArchive func(io.Writer) error
	// BeforeReplace is called after all files are unpacked, and before any is moved into the target directory. If it
	// returns an error, the restore ends with nothing moved.
	BeforeReplace func() error
}

// FilesRestoreResult is the result of a restore of individual files, whether it has succeeded or failed.
type FilesRestoreResult = putback.Answer

// RestoreFiles unpacks individual files next to their target directory, and then moves them into it. It is safe to
// repeat.
func (h *Host) RestoreFiles(ctx context.Context, r FilesRestore) (FilesRestoreResult, error) {
	err := errors.Join(checkName("restore ID", r.ID), checkName("cluster", r.Cluster), checkToken(r.Token))
	if err != nil {
		return FilesRestoreResult{}, err
	}
	q := putback.Request{
		Act: putback.Begin, Dir: h.pool.stateDir(), ID: r.ID, Cluster: r.Cluster, Attempt: rand.Text()[:8],
		Place: r.TargetDir, Volume: r.TemporaryMount.Name, Witness: r.TemporaryMount.Witness,
		Paths: r.RelativePaths, Bytes: r.Bytes,
	}
	begun, err := h.sendFilesRestoreRequest(ctx, r.Guard, q)
	if err != nil {
		return begun, err
	}
	if err = h.unpackFiles(ctx, r, begun.Stage); err == nil {
		err = r.BeforeReplace()
	}
	q.Act = putback.Finish
	if err != nil {
		q.Act = putback.DiscardStagedFiles
	}
	done, endErr := h.sendFilesRestoreRequest(ctx, r.Guard, q)
	return done, cmp.Or(err, endErr)
}

func (h *Host) unpackFiles(ctx context.Context, r FilesRestore, stage string) error {
	archive, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := r.WriteArchive(w)
		_ = w.CloseWithError(err)
		written <- err
	}()
	c := h.filesRestoreCommand(r.Guard, "unpack", stage)
	c.Stdin = archive
	err := h.refused(h.Run(ctx, c))
	if err == nil { // tar may stop reading before the last block of the end-of-archive marker.
		_, _ = io.Copy(io.Discard, archive)
	}
	_ = archive.CloseWithError(errUploadEnded)
	writeErr := <-written
	if writeErr == nil {
		return err
	}
	if err != nil && errors.Is(writeErr, errUploadEnded) { // The write failed only because the command did.
		return err
	}
	return writeErr
}

func (h *Host) sendFilesRestoreRequest(ctx context.Context, g Guard, q putback.Request) (a putback.Answer, err error) {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return a, err
	}
	request, _ := json.Marshal(q) // Strings and numbers always marshal.
	c := h.filesRestoreCommand(g, "helper", helper)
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

func (h *Host) filesRestoreCommand(g Guard, act, argument string) ssh.Command {
	return ssh.Command{
		Script: scripts.RestoreFiles, Root: true,
		Args: []string{h.pool.stateDir(), g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID, act, argument},
	}
}
