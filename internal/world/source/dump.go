package source

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// storeDumpAsFullArchive runs a database's dump command, and streams the output into the repository as a full archive.
func (r *Reader) storeDumpAsFullArchive(
	ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	repo, err := r.access.Repository(ctx, req.Repository, func(o *repository.Options) { o.SideBySide = req.SideBySide })
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	d.TakenAt = r.access.Now().UTC()
	err = r.WithDump(ctx, d.Node, d.Dump, func(dump io.Reader) (err error) {
		pieces, sent := io.Pipe()
		defer func() { _ = pieces.Close() }()
		go func() { _ = sent.CloseWithError(archive.WriteDumpAsTar(sent, dump, d.TakenAt)) }()
		listed := archive.NewTarValidator(pieces)
		out.Object, err = repo.PutAhead(ctx, req.ID, state.DataArchive(d.Kind, d.Name), listed, func(n int64) {
			progress(ports.StoreProgress{Stage: ProgressStageReadingData, Bytes: n})
		})
		if err != nil {
			listed.Abort()
			return err
		}
		d.Object = out.Object.Name
		d.Files, d.Bytes, err = listed.Finish()
		return err
	})
	if err == nil {
		r.recordRowCounts(ctx, &out, "", nil)
	}
	return out, err
}

// WithDump runs a database's dump command, and calls use with the output. The reader ends with an error instead of EOF
// if the command fails, or if the dump is empty or truncated.
func (r *Reader) WithDump(ctx context.Context, node string, d *state.Dump, use func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dump, sent := io.Pipe()
	seen, shown := io.Pipe()
	checked, ended := make(chan error, 1), make(chan error, 1)
	go func() {
		err := checkDumpComplete(seen)
		_, _ = io.Copy(io.Discard, seen)
		checked <- err
	}()
	go func() {
		e := engine.ExecRequest{Args: dumpCommand(d), Stdout: io.MultiWriter(sent, shown), GuaranteesCompleteOutput: true}
		output, err := r.ExecInService(ctx, node, d.Service, e)
		_ = shown.Close()
		if flaw := <-checked; err == nil && flaw != nil {
			err = fmt.Errorf("%w, and its command said: %s", flaw, output)
		}
		ended <- err
		_ = sent.CloseWithError(err)
	}()
	err := use(dump)
	select {
	case failed := <-ended:
		return cmp.Or(failed, err)
	default:
		cancel()
		_ = dump.Close()
		return cmp.Or(err, <-ended)
	}
}

// dumpCommand returns requeen's built-in dump command for the kind of database, or the configured command if no kind is
// set.
func dumpCommand(d *state.Dump) []string {
	if d.Kind == "" {
		return d.Command
	}
	return database.KindByName(d.Kind).DumpCommand()
}

// RestoreCommand returns requeen's built-in restore command for the dump's kind of database, or the configured command
// if no kind is set.
func RestoreCommand(d *state.Dump) []string {
	if d.Kind == "" {
		return d.Restore
	}
	return database.KindByName(d.Kind).LoadDumpCommand()
}

// ExecInService runs a command in a service's container on a node, as the container's user. It returns the end of the
// command's standard error, with secrets hidden. Standard output is included if e.Stdout is nil.
func (r *Reader) ExecInService(ctx context.Context, node, service string, e engine.ExecRequest) (output string, err error) {
	last := TailBuffer{MaxBytes: MaxOutputTailBytes}
	e.Stderr = &last
	if e.Stdout == nil {
		e.Stdout = &last
	}
	err = r.access.WithEngineClient(ctx, node, engineDataReadTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		if e.Container, _, err = c.ServiceContainer(ctx, service); err != nil {
			return err
		}
		status, err := c.Exec(ctx, e)
		output = diag.Hide(cmp.Or(strings.Join(strings.Fields(string(last.Kept)), " "), "nothing"))
		switch {
		case len(last.Kept) == 0 && (status == 126 || status == 127):
			return fmt.Errorf("the container of %s has no sh", service)
		case status == 137:
			return fmt.Errorf("the command of %s ended with status 137: %w", service, errDatabaseToolKilled)
		case status != 0:
			return fmt.Errorf("the command in the container of %s ended with status %d, and said: %s",
				service, status, output)
		}
		return err
	})
	return output, err
}

// ExtractDump writes out the dump that a tar archive holds in pieces. It reads the archive to EOF, because the archive's
// digest is verified only then.
func ExtractDump(to io.Writer, archive io.Reader) error {
	for in := tar.NewReader(archive); ; {
		_, err := in.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive)
			return err
		}
		if err == nil {
			_, err = io.Copy(to, in)
		}
		if err != nil {
			return err
		}
	}
}
