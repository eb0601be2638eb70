package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

type filesFlags struct {
	repositoryFlags
	out string
}

func newBackupFilesCommand(a *app) *cobra.Command {
	var f filesFlags
	cmd := &cobra.Command{
		Use:   "files ID|latest VOLUME [PATH...]",
		Short: "List the files of a volume or directory in a backup, or get some back",
		Long: `Lists what a backup holds of a volume or a directory: the mode, the size, the time and the
name of each file. VOLUME is the label of its block, such as pgdata; write volume.pgdata or
directory.pgdata if both exist. What applications found goes by its Docker name or its path, such
as shop_uploads or /etc/traefik; add @NODE if several nodes have it. latest is the newest backup
that holds it.

PATH picks files by their names in the list. * stands for any part of a name, and a directory
for all that is in it. Quote a PATH with a *, so that your shell leaves it alone.

With -out the files are written into DIR, with their modes and times; they belong to you.
Nothing is written over, and nothing outside DIR. Links that lead out of DIR, devices and pipes
are left out and named. -out=- writes one file to the standard output.

The archive is read to its end, so that damage is found. Then nothing that was written into
DIR stays. To put a whole volume back in its place, use
requeen plan -restore=latest -only=volume.pgdata.

Exit status: 0 if all went well; 1 after an error, if no file fits a PATH, or if something was
left out.`,
		Example: `  requeen backup files latest pgdata
  requeen backup files latest /etc/traefik/acme.json -out -
  requeen backup files latest uploads "2025/*.pdf" -out found
  requeen backup files 20250310T030001Z-5f0c9a directory.etc app/main.conf -out -`,
		Args:              cobra.MinimumNArgs(2),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupFiles(cmd, f, args[0], args[1], args[2:])
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.out, "out", "", "write the files into `DIR`, or one file to the standard output with -")
	return cmd
}

func (a *app) backupFiles(cmd *cobra.Command, f filesFlags, id, source string, paths []string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	picked, err := pick(paths)
	if err != nil {
		return err
	}
	open, err := a.openRepositories(ctx, &f.repositoryFlags)
	if err != nil {
		return err
	}
	repo, b, err := open.findHolder(ctx, id, source)
	if err != nil {
		return err
	}
	d, err := sourceIn(&b, source)
	if err != nil {
		return err
	}
	if f.out == "-" && len(paths) == 0 && !d.File {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-out=- needs a PATH", Detail: "One file goes to the standard output.", Remedy: "name the file behind the volume"}
	}
	stream, err := repo.OpenObject(ctx, b.ID, d.Object)
	if err != nil {
		return err
	}
	defer stream.Close()
	entries := archive.NewEntries(stream)
	switch f.out {
	case "":
		err = picked.each(entries, func(e archive.Entry) error { return a.listEntry(e) })
	case "-":
		err = picked.one(entries, a.out)
	default:
		err = a.unpack(picked, entries, f.out, d.ID())
	}
	if err != nil {
		return err
	}
	return picked.missed(b.ID, d.ID())
}

// findHolder is findWhole, of which latest is the newest backup that holds a source of data.
func (o opened) findHolder(ctx context.Context, id, source string) (*repository.Repository, state.Backup, error) {
	if id != "latest" {
		return o.findWhole(ctx, id)
	}
	var none error // of the newest backup that holds any data
	known := false
	repo, b, err := findWholeIn(ctx, o.places(), id, func(b state.Backup) bool {
		if len(sourcesNamed(&b, source)) > 1 { // an older backup that has one of them is not what is meant
			return b.Problem == nil
		}
		_, err := sourceIn(&b, source)
		if none == nil || !known && len(b.Data) > 0 {
			none, known = err, len(b.Data) > 0
		}
		return err == nil && b.Problem == nil
	})
	var told diag.Diagnostic
	if errors.As(err, &told) && told.Code == "" && none != nil { // no backup holds it
		return nil, b, none
	}
	return repo, b, err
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
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q names no file in an archive", text),
				Detail: "It is a name as requeen backup files lists it, with * for any part of it.", Remedy: "name it as the list does"}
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
		if fits {
			p.fits[i], wanted = true, true
		}
	}
	return wanted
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
	return diag.Diagnostic{Severity: diag.Error, Summary: "No file of " + source + " fits " + words.List(none),
		Detail: "Backup " + id + " was read to its end.", Remedy: fmt.Sprintf("list what it holds: requeen backup files %s %s", id, source)}
}

func (a *app) listEntry(e archive.Entry) error {
	mode, target := e.Mode, ""
	switch e.Kind {
	case archive.EntryDirectory:
		mode |= fs.ModeDir
	case archive.EntryLink:
		mode, target = mode|fs.ModeSymlink, " -> "+shownText([]byte(e.Target))
	case archive.EntrySame:
		target = " = " + shownText([]byte(path.Clean(e.Target)))
	case archive.EntryOther:
		mode |= fs.ModeIrregular
	}
	_, err := fmt.Fprintf(a.out, "%s %12d %s %s%s\n", mode, e.Size, e.ModTime.UTC().Format("2006-01-02 15:04:05"), shownText([]byte(e.Name)), target)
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
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is no file but a link or a device", e.Name), Detail: "It has no content of its own.", Remedy: "name the file that it leads to"}
		}
		if first != "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: "More than one file fits", Detail: fmt.Sprintf("%q was written, and %q fits too.", first, e.Name), Remedy: "name one file, or write them all into a directory: -out DIR"}
		}
		first = e.Name
		_, err := io.Copy(out, entries)
		return err
	})
	if err != nil && first != "" {
		return fmt.Errorf("what was written to the standard output is not to be used: %w", err)
	}
	return err
}

// unpack writes what was asked for into a directory: all of it, or nothing.
func (a *app) unpack(p *picks, entries *archive.Entries, dir, source string) error {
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
			fmt.Fprintln(a.err, words.Sentence(leftOut.Error()))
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
		err = to.Finish()
	}
	if err != nil {
		return notUnpacked(dir, err, to.Undo())
	}
	fmt.Fprintf(a.out, "%s of %s %s in %s.\n", words.Count(files, "file", "files"), source, words.Plural(files, "is", "are"), dir)
	if left > 0 {
		return diag.Diagnostic{Severity: diag.Error, Summary: words.Count(left, "file was", "files were") + " left out", Detail: "They are named above.",
			Remedy: "to have them, too, restore the whole volume or directory: requeen plan -restore=latest -only=" + source}
	}
	return nil
}

// notUnpacked says why nothing was written.
func notUnpacked(dir string, err, left error) error {
	detail := "What was written into " + dir + " was removed again."
	if left != nil {
		detail = "What was written into " + dir + " could not be removed again: " + left.Error() + "."
	}
	d := diag.Diagnostic{Severity: diag.Error, Summary: "The files could not be written", Detail: words.Sentence(err.Error()) + " " + detail, Remedy: "fix what the message names, then run it again"}
	if errors.Is(err, fs.ErrExist) {
		d.Summary, d.Remedy = "A file is there already, and nothing is written over", "name a new directory in -out"
	}
	var known *repoerr.Error
	if errors.As(err, &known) {
		d.Summary, d.Code, d.Remedy = "The backup could not be read", known.Code, known.Remedy
	}
	return d
}
