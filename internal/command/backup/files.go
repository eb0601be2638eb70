package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// GetFiles writes files of a source in a backup into the directory out, or one file to the standard output if out
// is "-". Without out it lists them.
func (s *Commands) GetFiles(ctx context.Context, id, source string, paths []string, out string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	picked, err := pick(paths)
	if err != nil {
		return err
	}
	open, err := s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	if err != nil {
		return err
	}
	repo, b, err := open.FindBackupWithSource(ctx, id, source)
	if err != nil {
		return err
	}
	d, err := catalog.SingleSourceNamed(&b, source)
	if err != nil {
		return err
	}
	if out == "-" && len(paths) == 0 && !d.File {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-out=- needs a PATH",
			Detail: "Only one file can be written to the standard output.",
			Remedy: "add the file's path after the volume"}
	}
	stream, err := repo.OpenSource(ctx, b.ID, *d)
	if err != nil {
		return err
	}
	stdout, isListed := &repository.ResumingWriter{To: s.Out}, map[string]bool{}
	write := func(stream io.ReadCloser) error { // a second call repeats no output
		defer func() { _ = stream.Close() }()
		entries := archive.NewEntries(stream)
		switch out {
		case "":
			return picked.each(entries, func(e archive.Entry) error {
				if isListed[e.Name] {
					return nil
				}
				isListed[e.Name] = true
				return s.listEntry(e)
			})
		case "-":
			stdout.Rewind()
			return picked.one(entries, stdout)
		}
		return s.unpack(picked, entries, out, d.ID())
	}
	err = write(stream)
	if partial := new(repository.PartialLossError); errors.As(err, &partial) {
		rest := partial.Readable
		rest.Lost = slices.DeleteFunc(rest.Lost, func(l repository.LostEntry) bool { return !picked.includes(l) })
		if out != "-" || len(rest.Lost) == 0 {
			err = errors.Join(write(rest.OpenAsTar(ctx)), s.reportLost(ctx, rest, *d))
		}
	}
	if err != nil {
		return err
	}
	return picked.missed(b.ID, d.ID())
}

// reportLost prints every lost file, and returns an error if there is one.
func (s *Commands) reportLost(ctx context.Context, rest *repository.SalvagedSource, d state.BackupData) error {
	if len(rest.Lost) == 0 {
		return nil
	}
	for _, l := range rest.Lost {
		_, _ = fmt.Fprintln(s.Err, "Damaged:", repository.QuotedLostPath(l))
	}
	return rest.LossError(ctx, d)
}

// picks are the files that were asked for; all where there is no pattern.
type picks struct {
	typed    []string
	patterns []string
	fits     []bool // whether any file did
}

// onlyStar leaves * alone a sign of its own: names of files have the others.
var onlyStar = strings.NewReplacer(`\`, `\\`, `[`, `\[`, `?`, `\?`)

func pick(paths []string) (*picks, error) {
	p := &picks{typed: paths, fits: make([]bool, len(paths))}
	for _, text := range paths {
		pattern := path.Clean(strings.TrimLeft(text, "/"))
		if pattern == ".." || strings.HasPrefix(pattern, "../") {
			return nil, diag.Diagnostic{Severity: diag.Error,
				Summary: fmt.Sprintf("%q is outside the volume or directory", text),
				Detail:  "A path is relative to the volume or directory, and * matches any part of a name.",
				Remedy:  "write the path as requeen backup files lists it"}
		}
		p.patterns = append(p.patterns, onlyStar.Replace(pattern))
	}
	return p, nil
}

// wants tells whether a name or a directory above it fits a pattern.
func (p *picks) wants(name string) bool {
	wanted := len(p.patterns) == 0
	parts := strings.Split(name, "/")
	for i, pattern := range p.patterns {
		n := strings.Count(pattern, "/") + 1
		fits := pattern == "."
		if n <= len(parts) && !fits {
			fits, _ = path.Match(pattern, strings.Join(parts[:n], "/"))
		}
		isAtAnyDepth := strings.HasPrefix(pattern, "*") && strings.HasSuffix(pattern, "*") && !strings.Contains(p.typed[i], "/")
		if isAtAnyDepth && !fits {
			fits = slices.ContainsFunc(parts, func(part string) bool {
				fits, _ := path.Match(pattern, part)
				return fits
			})
		}
		if fits {
			p.fits[i], wanted = true, true
		}
	}
	return wanted
}

// includes reports whether a loss was asked for, or is a directory that may have held such a file.
func (p *picks) includes(l repository.LostEntry) bool {
	return p.wants(l.Path) || l.IsDirectory && slices.ContainsFunc(p.patterns, func(pattern string) bool {
		return strings.Contains(pattern, "*") || strings.HasPrefix(pattern, onlyStar.Replace(l.Path)+"/")
	})
}

// each calls f for what was asked for, and reads the archive to its end.
func (p *picks) each(entries *archive.Entries, f func(archive.Entry) error) error {
	for {
		e, err := entries.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil && p.wants(e.Name) {
			err = f(e)
		}
		if err != nil {
			return err
		}
	}
}

// missed says which patterns no file fits.
func (p *picks) missed(id, source string) error {
	var none []string
	for i, pattern := range p.typed {
		if !p.fits[i] {
			none = append(none, fmt.Sprintf("%q", pattern))
		}
	}
	if len(none) == 0 {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "No file in " + source + " matches " + words.List(none),
		Detail: "All its files in backup " + id + " were searched.",
		Remedy: fmt.Sprintf("list the files: requeen backup files %s %s. "+
			"To search all backups: requeen backup find NAME", id, words.Argument(source))}
}

func (s *Commands) listEntry(e archive.Entry) error {
	mode, target := e.Mode, ""
	switch e.Kind {
	case archive.EntryDirectory:
		mode |= fs.ModeDir
	case archive.EntryLink:
		mode, target = mode|fs.ModeSymlink, " -> "+terminal.PrintableText(e.Target)
	case archive.EntrySame:
		target = " = " + terminal.PrintableText(path.Clean(e.Target))
	case archive.EntryOther:
		mode |= fs.ModeIrregular
	}
	_, err := fmt.Fprintf(s.Out, "%s %12d %s %s%s\n", mode, e.Size, e.ModTime.UTC().Format("2006-01-02 15:04:05"), terminal.PrintableText(e.Name), target)
	return err
}

// one writes the one file that was asked for.
func (p *picks) one(entries *archive.Entries, out io.Writer) error {
	first := ""
	err := p.each(entries, func(e archive.Entry) error {
		if e.Kind == archive.EntryDirectory {
			return nil
		}
		if e.Kind != archive.EntryFile {
			return diag.Diagnostic{Severity: diag.Error,
				Summary: fmt.Sprintf("%q is a link or a device, not a regular file", e.Name),
				Detail:  "It has no content of its own.", Remedy: "name the file that the link points to"}
		}
		if first != "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: "More than one file matches",
				Detail: fmt.Sprintf("%q was written, and %q also matches.", first, e.Name),
				Remedy: "name one file, or write them all into a directory: -out DIR"}
		}
		first = e.Name
		_, err := io.Copy(out, entries)
		return err
	})
	if err != nil && first != "" {
		return fmt.Errorf("do not use what was written to the standard output: %w", err)
	}
	return err
}

// unpack writes what was asked for into a directory: all of it, or nothing.
func (s *Commands) unpack(p *picks, entries *archive.Entries, dir, source string) error {
	to, err := archive.NewUnpacking(dir)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The directory of -out can't be used", Detail: err.Error() + ".", Remedy: "name another directory"}
	}
	files, left := 0, 0
	err = p.each(entries, func(e archive.Entry) error {
		err := to.Write(e, entries)
		var leftOut *archive.LeftOutError
		if errors.As(err, &leftOut) {
			left++
			fmt.Fprintln(s.Err, words.Sentence(leftOut.Error()))
			return nil
		}
		if e.Kind != archive.EntryDirectory {
			files++
		}
		return err
	})
	if err == nil && !slices.Contains(p.fits, true) && len(p.fits) > 0 {
		return to.Undo() // a directory that holds nothing
	}
	if err == nil {
		err = errors.Join(to.Finish(), atomicfile.SyncDisk(dir))
	}
	if err != nil {
		return notUnpacked(dir, err, to.Undo())
	}
	fmt.Fprintf(s.Out, "Wrote %s of %s to %s.\n", words.Count(files, "file", "files"), source, dir)
	if left > 0 {
		return diag.Diagnostic{Severity: diag.Error,
			Summary: words.Count(left, "file was", "files were") + " left out", Detail: "See the list above.",
			Remedy: "to get those files too, " +
				"restore the whole volume or directory: " + cmdline.PlanRestore(cmdline.Latest, source).String()}
	}
	return nil
}

// notUnpacked says why nothing was written.
func notUnpacked(dir string, err, left error) error {
	if left == nil && errors.As(err, new(*repository.PartialLossError)) { // the readable files are written next
		return err
	}
	detail := "What was written into " + dir + " has been removed."
	if left != nil {
		detail = "What was written into " + dir + " could not be removed: " + left.Error() + "."
	}
	d := diag.Diagnostic{Severity: diag.Error, Summary: "The files could not be written",
		Detail: words.Sentence(err.Error()) + " " + detail,
		Remedy: "choose a writable directory with enough free space for -out"}
	if errors.Is(err, fs.ErrExist) {
		d.Summary, d.Remedy = "A file already exists, and requeen does not overwrite files",
			"name a new directory in -out"
	}
	var known *repoerr.Error
	if errors.As(err, &known) {
		d.Summary, d.Code, d.Remedy = "The backup could not be read", known.Code, known.Remedy
	}
	return d
}
