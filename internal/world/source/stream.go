package source

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// stream describes an incremental source that restic receives as a single file: an image, a dump, or the tar archive of
// a volume or directory that begins with copies of its databases. The helper writes the stream on the host.
type stream struct {
	Request   ports.DataRequest
	Rest      host.DataSource // Rest selects the files of a volume or directory other than those of its databases.
	Databases []foundDatabase `json:"-"`
}

// streamed summarises a stream that was written completely.
type streamed struct {
	Size         int64    // Size is the number of bytes that were written.
	Files, Bytes int64    // Files and Bytes are the entry count and the size of the stream's tar archive.
	Changed      string   // Changed is tar's message about files that changed while they were read, or "".
	Apart        []string // Apart lists the subdirectories whose content was left out, such as other mounts.
	// CorruptFiles has the corrupt files of each database whose pages were verified, by its index in stream.Databases.
	CorruptFiles map[int][]state.CorruptFile
	// WALBases has one entry for each of stream.Databases, which is nil unless pg_basebackup has copied that database.
	WALBases []*state.WALBase
}

// writeStream writes a stream, and counts the entries of its archive as it goes. The output is complete only if the
// error is nil.
func (r *Reader) writeStream(ctx context.Context, s stream, to io.Writer) (read streamed, err error) {
	d := s.Request.Source
	sent := &countingWriter{w: to}
	listed := archive.NewTarValidator(nil)
	switch {
	case d.Kind == state.DataImage:
		err = r.writeImage(ctx, d, io.MultiWriter(sent, listed), sent.n.Load)
	case d.Dump != nil:
		// restic gets the dump without the tar headers of its pieces. The headers would fall between different rows in
		// each backup, and defeat deduplication.
		err = r.WithDump(ctx, d.Node, d.Dump, func(dump io.Reader) error {
			return archive.WriteDumpAsTar(listed, io.TeeReader(dump, sent), d.TakenAt)
		})
	default:
		read, err = r.writeFilesArchive(ctx, s, io.MultiWriter(sent, listed))
	}
	if err != nil {
		listed.Abort()
		return read, err
	}
	read.Size = sent.n.Load()
	read.Files, read.Bytes, err = listed.Finish()
	return read, err
}

func (r *Reader) writeImage(ctx context.Context, d state.BackupData, to io.Writer, moved func() int64) error {
	return r.RunImageTransfer(ctx, d.Node, moved, func(ctx context.Context, c *engine.Client) error {
		saved, err := c.SaveImage(ctx, d.Image.ID)
		if err != nil {
			return err
		}
		defer func() { _ = saved.Close() }()
		if err := checkImageArchiveComplete(io.TeeReader(saved, to)); err != nil {
			return fmt.Errorf("%s: %w", d.ID(), err)
		}
		return nil
	})
}

func (r *Reader) writeFilesArchive(ctx context.Context, s stream, to io.Writer) (streamed, error) {
	d := s.Request.Source
	h, err := r.access.Host(d.Node)
	if err != nil {
		return streamed{}, err
	}
	if err := r.writeDatabasesAsArchiveHead(ctx, s.Request, dataLocation{path: s.Rest.Path}, s.Databases, to); err != nil {
		return streamed{}, err
	}
	rest, err := h.OpenSource(ctx, s.Request.Host.MachineID, s.Rest)
	if err != nil {
		return streamed{}, err
	}
	_, err = io.Copy(to, rest)
	if err = cmp.Or(err, rest.Close()); err != nil {
		return streamed{}, fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), s.Rest.Path, err)
	}
	read := streamed{Changed: rest.Changed(), Apart: rest.Apart(), CorruptFiles: map[int][]state.CorruptFile{}}
	for i, db := range s.Databases {
		read.WALBases = append(read.WALBases, db.WAL)
		if db.Pages != nil {
			read.CorruptFiles[i] = db.Pages.CorruptFiles
		}
	}
	return read, nil
}

type countingWriter struct {
	w io.Writer
	n atomic.Int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n.Add(int64(n))
	return n, err
}
