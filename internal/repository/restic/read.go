package restic

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
)

// StreamFileName is the name of the file in a snapshot that holds a source which was backed up as one tar stream. The
// archive's bytes are encoded by ZeroSwapReader.
const StreamFileName = "data.tar.swapped"

// DumpFileName is the name of the file in a snapshot that holds the output of a database's dump command.
const DumpFileName = "dump"

// CheckSnapshotStructure verifies that the index and a snapshot's directories can be read, and that every pack which
// they refer to exists with the right size. It reads no file contents.
func (r Repository) CheckSnapshotStructure(ctx context.Context, snapshot string) error {
	var listing sync.WaitGroup
	listing.Go(func() { store.Relist(ctx, r.Store, r.Prefix) })
	err := r.verifyFileDigest(ctx, snapshotsDir, snapshot)
	listing.Wait()
	if err != nil {
		return err
	}
	return r.runResticCheck(ctx, []string{snapshot})
}

// corruptionMessagePattern matches the messages with which restic reports corrupt data. Missing and truncated files are
// reported by this package's server instead. Any other failure, such as a full disk or an outdated restic, is no
// evidence of damage.
var corruptionMessagePattern = regexp.MustCompile(`repository contains errors|ciphertext verification failed|` +
	`not found in (repository|index)|invalid data|wrong data|no key found|decrypting blob`)

// wrapIfCorruption wraps err in ErrDamaged if restic's error output reports corrupt data. It returns any other error
// unchanged.
func wrapIfCorruption(err error) error {
	if exit := new(ExitError); errors.As(err, &exit) && corruptionMessagePattern.MatchString(exit.Stderr) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// errFileMissing is the ErrDamaged for a file that restic has requested and that does not exist.
var errFileMissing = fmt.Errorf("%w: a file is missing", ErrDamaged)

// runResticDump runs restic dump to write a file, or a directory as a tar archive, from a snapshot. It takes no lock,
// so it fails if a concurrent prune moves the chunks.
func (r Repository) runResticDump(ctx context.Context, snapshot, name string, reads func(int64), to io.Writer) error {
	command := Command{Args: []string{"dump", "--no-lock", snapshot, name}, Stdout: to}
	_, err := r.RunLocally(ctx, Access{VisibleSnapshotIDs: []string{snapshot}, OnBytesRead: reads}, command)
	if errors.Is(err, errFileMissing) && r.CheckSnapshotStructure(ctx, snapshot) == nil {
		return errors.New("its restic repository was pruned while it was read")
	}
	base := path.Base(name)
	isSingleFile := base == StreamFileName || base == DumpFileName
	if err == nil && !isSingleFile {
		return r.checkDirectoriesReadable(ctx, snapshot, strings.TrimPrefix(name, "/"))
	}
	return r.diagnoseReadFailure(ctx, err)
}

// checkDirectoriesReadable returns an error if a directory in a snapshot's folder is unreadable. The check is needed because
// restic 0.14's dump exits with status 0 in that case.
func (r Repository) checkDirectoriesReadable(ctx context.Context, snapshot, folder string) error {
	search, err := r.NewSearch(ctx, func(string) bool { return false })
	if err == nil {
		_, err = search.FindInFolder(ctx, snapshot, folder)
	}
	if !isSingleFileDamage(err) {
		return err
	}
	// The search reads whole packs, so the damage may be in a part of a pack that this folder does not use.
	readable, err := NewSalvager(r).Salvage(ctx, snapshot, SalvageScope{Folder: folder, NamesOnly: true}, nil)
	return cmp.Or(err, readable.FirstDamageErr)
}

// OpenAsTar returns a snapshot's folder, or the whole snapshot if folder is "", as a tar archive whose paths start with
// "./". If isStream is set, that is the archive stored in StreamFileName. Otherwise it holds the folder's files,
// directories and symbolic links. The archive is complete only if the reader ends with io.EOF.
func (r Repository) OpenAsTar(ctx context.Context, snapshot, folder string, isStream bool, reads func(int64)) io.ReadCloser {
	if isStream {
		in := r.openResticDump(ctx, snapshot, path.Join("/", folder, StreamFileName), reads)
		return struct {
			io.Reader
			io.Closer
		}{ZeroSwapReader{in}, in}
	}
	return pipeThrough(ctx, r.openResticDump(ctx, snapshot, "/"+folder, reads), func(to io.Writer, archive io.Reader) error {
		return copyTarStrippingTopDirectory(to, archive, folder)
	})
}

// OpenDatabaseDump returns the database dump in a snapshot's folder, transformed by convert. The output is complete
// only if the reader ends with io.EOF.
func (r Repository) OpenDatabaseDump(
	ctx context.Context, snapshot, folder string, reads func(int64), convert func(io.Writer, io.Reader) error,
) io.ReadCloser {
	return pipeThrough(ctx, r.openResticDump(ctx, snapshot, path.Join("/", folder, DumpFileName), reads), convert)
}

// openResticDump returns a reader of the output of restic dump for a path in a snapshot.
func (r Repository) openResticDump(ctx context.Context, snapshot, name string, reads func(int64)) io.ReadCloser {
	return newGoroutineReader(ctx, func(ctx context.Context, to io.Writer) error {
		return r.runResticDump(ctx, snapshot, name, reads, to)
	})
}

// pipeThrough returns a reader of what convert writes while it reads input. It closes input afterwards.
func pipeThrough(ctx context.Context, input io.ReadCloser, convert func(io.Writer, io.Reader) error) io.ReadCloser {
	return newGoroutineReader(ctx, func(_ context.Context, to io.Writer) error {
		defer func() { _ = input.Close() }()
		return convert(to, input)
	})
}

// copyTarStrippingTopDirectory copies a tar archive of a folder that contains one directory or file. It strips the
// folder and that directory from each path, so that all paths start with "./".
func copyTarStrippingTopDirectory(to io.Writer, archive io.Reader, folder string) error {
	in, out, buffer := tar.NewReader(archive), tar.NewWriter(to), make([]byte, copyBufferBytes)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			// A failure of restic only shows at the end of its output.
			if _, err := io.Copy(io.Discard, archive); err != nil {
				return err
			}
			return out.Close()
		}
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(header.Name, "/"), folder), "/")
		if name == "" {
			continue
		}
		top, below, isInside := strings.Cut(name, "/")
		header.Name = "./" + below
		header.Format = tar.FormatPAX
		if !isInside && header.Typeflag != tar.TypeDir {
			header.Name = "./" + top
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil {
			return err
		}
	}
}

// goroutineReader is the reading end of a pipe that a goroutine writes to. Close cancels that goroutine and waits for
// it.
type goroutineReader struct {
	*io.PipeReader
	cancel context.CancelFunc
	ended  chan struct{}
}

// newGoroutineReader runs write in a goroutine, and returns a reader of its output. The reader ends with write's error,
// or with io.EOF.
func newGoroutineReader(ctx context.Context, write func(context.Context, io.Writer) error) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	p := goroutineReader{r, cancel, make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = w.CloseWithError(cmp.Or(write(ctx, w), io.EOF))
	}()
	return p
}

func (p goroutineReader) Close() error {
	p.cancel()
	err := p.PipeReader.Close()
	<-p.ended
	return err
}
