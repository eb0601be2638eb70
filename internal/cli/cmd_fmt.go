package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/schema"
)

type fmtFlags struct{ check, diff, recursive, write bool }

func newFmtCommand(a *app) *cobra.Command {
	var f fmtFlags
	cmd := &cobra.Command{
		Use:   "fmt [FILE|DIR|-]…",
		Short: "Format configuration files",
		Long: `Indents and aligns *.rq.hcl and *.rqvars files, and lists the files that it changed.
Without a name it formats this directory; - reads standard input and writes to standard
output. Files with a syntax error are reported and stay as they are.`,
		Example: "  requeen fmt\n  requeen fmt -check -diff -recursive\n  requeen fmt - <prod.rq.hcl",
		RunE:    func(_ *cobra.Command, args []string) error { return a.fmt(args, f) },
	}
	cmd.Flags().BoolVar(&f.check, "check", false, "change nothing, and exit with 3 if a file needs formatting")
	cmd.Flags().BoolVar(&f.diff, "diff", false, "show the changes")
	cmd.Flags().BoolVar(&f.recursive, "recursive", false, "also format subdirectories")
	cmd.Flags().BoolVar(&f.write, "write", true, "write the files; -write=false only lists them")
	return cmd
}

func (a *app) fmt(args []string, f fmtFlags) error {
	if slices.Equal(args, []string{"-"}) {
		return a.fmtInput(f)
	}
	if len(args) == 0 {
		args = []string{"."}
	}
	files, err := sources(args, f.recursive)
	if err != nil {
		return err
	}
	var mistakes diag.Diagnostics
	changed := false
	for _, path := range files {
		did, err := a.fmtFile(path, f)
		var ds diag.Diagnostics
		if errors.As(err, &ds) {
			mistakes = append(mistakes, ds...)
			continue
		}
		if err != nil {
			return err
		}
		changed = changed || did
	}
	switch {
	case len(mistakes) > 0:
		return mistakes
	case changed && f.check:
		return terminal.SilentExitStatus(diag.ExitFormat)
	}
	return nil
}

// sources are the files that are meant, sorted, each once. A file that is named
// must be one to format.
func sources(args []string, recursive bool) ([]string, error) {
	var files []string
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err != nil {
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "There is nothing to format", Detail: err.Error() + ".", Remedy: "use files, directories, or - for standard input"}
		}
		if !info.IsDir() {
			if !schema.IsSource(arg) {
				return nil, diag.Diagnostic{Severity: diag.Error, Summary: "Can't format this file", Detail: fmt.Sprintf("%s is neither *.rq.hcl nor *.rqvars.", arg), Remedy: "use another file, or rename it"}
			}
			files = append(files, arg)
			continue
		}
		err = filepath.WalkDir(arg, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && path != arg && (!recursive || strings.HasPrefix(d.Name(), ".")):
				return filepath.SkipDir
			case !d.IsDir() && schema.IsSource(path):
				files = append(files, path)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(files)
	return slices.Compact(files), nil
}

// readSource reads no more than shows that a text is too large, also in UTF-16 with the line ends of Windows.
func readSource(r io.Reader) ([]byte, error) {
	return io.ReadAll(io.LimitReader(r, 4*(schema.MaxFile+2)))
}

// fmtFile brings one file into its form, and tells whether it had another.
func (a *app) fmtFile(path string, f fmtFlags) (bool, error) {
	file, err := os.Open(path)
	if err != nil {
		return false, err
	}
	old, err := readSource(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return false, err
	}
	text, ds := schema.Format(path, old)
	if ds.HasErrors() {
		return false, ds
	}
	if bytes.Equal(old, text) {
		return false, nil
	}
	fmt.Fprintln(a.Out, path)
	if f.diff {
		a.showDiff(path, old, text)
	}
	if f.check || !f.write {
		return true, nil
	}
	return true, replaceFile(path, text)
}

// showDiff leaves the lines of variable files out: they may be secrets. Keys in the others are hidden,
// since pipelines keep what is shown: before the comparison, for that shows the last lines of a key alone.
func (a *app) showDiff(path string, old, text []byte) {
	if schema.MayHoldSecrets(path) {
		fmt.Fprintf(a.Out, "(the lines of %s may be secrets, and are not shown)\n", path)
		return
	}
	hidden := func(text []byte) []byte { return []byte(diag.Hide(string(text))) }
	shown := diff.Diff(path, hidden(old), path+" formatted", hidden(text))
	if len(shown) == 0 && !bytes.Equal(old, text) {
		shown = fmt.Appendf(nil, "(the changed lines of %s contain a key, and are not shown)\n", path)
	}
	_, _ = a.Out.Write(shown)
}

func (a *app) fmtInput(f fmtFlags) error {
	old, err := readSource(a.In)
	if err != nil {
		return err
	}
	text, ds := schema.Format("<standard input>", old)
	if ds.HasErrors() {
		return ds
	}
	switch {
	case f.diff:
		a.showDiff("<standard input>", old, text)
	case !f.check:
		if _, err := a.Out.Write(text); err != nil {
			return err
		}
	}
	if f.check && !bytes.Equal(old, text) {
		return terminal.SilentExitStatus(diag.ExitFormat)
	}
	return nil
}

// replaceFile writes a file beside its place and renames it, with the mode and
// the owner that it had: whoever reads it sees the old text or the new one. A
// link is followed, so that it stays a link.
func replaceFile(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	tmp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("%s can't be written: %w", path, err)
	}
	defer os.Remove(tmp.Name())
	_, err = tmp.Write(text)
	err = errors.Join(err, atomicfile.SetMode(tmp, info.Mode().Perm()), tmp.Sync())
	if st, ok := info.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
		err = errors.Join(err, tmp.Chown(int(st.Uid), int(st.Gid)))
	}
	if err = errors.Join(err, tmp.Close()); err != nil {
		return fmt.Errorf("%s can't be written: %w", path, err)
	}
	return errors.Join(os.Rename(tmp.Name(), path), atomicfile.SyncName(path))
}
