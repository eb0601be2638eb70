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
)

// StreamName is the one file of a snapshot that holds a tar archive, as a SwapReader returns it.
const StreamName = "data.tar.swapped"

// DumpName is the one file of a snapshot that holds the output of a database's command.
const DumpName = "dump"

// Check proves that a snapshot's index and directories can be read, and that every pack which they name is
// there with its size. It reads no file's content.
func (r Repository) Check(ctx context.Context, snapshot string) error {
	if err := r.compare(ctx, snapshotsDir, snapshot); err != nil {
		return err
	}
	return r.CheckAll(ctx, []string{snapshot})
}

// damageWords are those by which restic reports bytes that it can't use. A file that is missing or too short
// the server reports itself. Any other failure, such as a full disk or a restic that is too old, says nothing of the data.
var damageWords = regexp.MustCompile(`repository contains errors|ciphertext verification failed|not found in (repository|index)|invalid data|wrong data|no key found|decrypting blob`)

// asDamage judges a failure by restic's words.
func asDamage(err error) error {
	if exit := new(ExitError); errors.As(err, &exit) && damageWords.MatchString(exit.Said) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// errMissing is the ErrDamaged of a file that restic has asked for.
var errMissing = fmt.Errorf("%w: a file is missing", ErrDamaged)

// dump writes a file or a directory of a snapshot. Readers take no lock, so a prune may move its chunks meanwhile.
func (r Repository) dump(ctx context.Context, snapshot, name string, reads func(int64), to io.Writer) error {
	_, err := r.Run(ctx, Access{Snapshots: []string{snapshot}, Reads: reads}, Command{Args: []string{"dump", "--no-lock", snapshot, name}, Stdout: to})
	if errors.Is(err, errMissing) && r.Check(ctx, snapshot) == nil {
		return errors.New("its restic repository was pruned while it was read")
	}
	if base := path.Base(name); err == nil && base != StreamName && base != DumpName {
		return r.checkDirectories(ctx, snapshot, strings.TrimPrefix(name, "/"))
	}
	return r.explain(ctx, err)
}

// checkDirectories reads the directories of a folder. At an unreadable one the dump of restic 0.14 ends with status 0.
func (r Repository) checkDirectories(ctx context.Context, snapshot, folder string) error {
	search, err := r.NewSearch(ctx, func(string) bool { return false })
	if err == nil {
		_, err = search.In(ctx, snapshot, folder)
	}
	if !isDamage(err) {
		return err
	}
	readable, err := NewSalvager(r).Salvage(ctx, snapshot, Scope{Folder: folder, NamesOnly: true}, nil) // the damage may be elsewhere in a pack
	return cmp.Or(err, readable.Damage)
}

// Archive returns a folder of a snapshot, or with "" all of it, as a tar archive from ./ on. Of a tree it has the
// files, directories and symbolic links. It is whole only if it ends with io.EOF.
func (r Repository) Archive(ctx context.Context, snapshot, folder string, isStream bool, reads func(int64)) io.ReadCloser {
	if isStream {
		in := r.file(ctx, snapshot, path.Join("/", folder, StreamName), reads)
		return struct {
			io.Reader
			io.Closer
		}{SwapReader{in}, in}
	}
	return converted(ctx, r.file(ctx, snapshot, "/"+folder, reads), func(to io.Writer, archive io.Reader) error { return withoutTop(to, archive, folder) })
}

// Dump returns what convert makes of a dump in a snapshot. It is whole only if it ends with io.EOF.
func (r Repository) Dump(ctx context.Context, snapshot, folder string, reads func(int64), convert func(io.Writer, io.Reader) error) io.ReadCloser {
	return converted(ctx, r.file(ctx, snapshot, path.Join("/", folder, DumpName), reads), convert)
}

func (r Repository) file(ctx context.Context, snapshot, name string, reads func(int64)) io.ReadCloser {
	return produce(ctx, func(ctx context.Context, to io.Writer) error { return r.dump(ctx, snapshot, name, reads, to) })
}

func converted(ctx context.Context, from io.ReadCloser, convert func(io.Writer, io.Reader) error) io.ReadCloser {
	return produce(ctx, func(_ context.Context, to io.Writer) error {
		defer func() { _ = from.Close() }()
		return convert(to, from)
	})
}

// withoutTop copies an archive of one directory or file in a folder, with "." in place of that directory's name.
func withoutTop(to io.Writer, archive io.Reader, folder string) error {
	in, out, buffer := tar.NewReader(archive), tar.NewWriter(to), make([]byte, copyBuffer)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			if _, err := io.Copy(io.Discard, archive); err != nil { // restic's status comes last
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
		if header.Name, header.Format = "./"+below, tar.FormatPAX; !isInside && header.Typeflag != tar.TypeDir {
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

// produced is a stream whose writer has ended when Close returns.
type produced struct {
	*io.PipeReader
	cancel context.CancelFunc
	ended  chan struct{}
}

func produce(ctx context.Context, write func(context.Context, io.Writer) error) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	p := produced{r, cancel, make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = w.CloseWithError(cmp.Or(write(ctx, w), io.EOF))
	}()
	return p
}

func (p produced) Close() error {
	p.cancel()
	err := p.PipeReader.Close()
	<-p.ended
	return err
}
