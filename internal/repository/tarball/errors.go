package tarball

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"syscall"

	"github.com/mikelolasagasti/xz"

	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/base/diag"
)

func refuse(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

// unread says why an archive can't be read to its end. What is in words already stays.
func unread(err error) error {
	var told diag.Diagnostic
	const another = "import another copy; if this is the only one, unpack what can be unpacked (tar -x), " +
		"and import that directory"
	switch {
	case err == nil:
		return nil
	case errors.As(err, &told), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return refuse("The memory-backed directory is full",
			"requeen unpacks the archive there to check it, and never on a disk: "+err.Error()+".",
			"make /dev/shm larger (mount -o remount,size=2G /dev/shm), or run the import on a machine with more memory")
	case errors.Is(err, fs.ErrPermission):
		return refuse("The input can't be read", err.Error()+".", "run the command as root, or as the file's owner")
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, xz.ErrMemlimit):
		return refuse("Unpacking the input needs too much memory",
			"It was compressed with a window of more than 128 MB, which zstd and xz also refuse by default.",
			"unpack it first: zstd -dc --long=31 FILE | requeen backup import -, or xz -dc FILE | requeen backup import -")
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, xz.ErrBuf):
		return refuse("The archive ends too early",
			"It was truncated, for example by a full disk or an interrupted download: "+err.Error()+".", another)
	}
	return refuse("The archive can't be read to its end", "It is damaged, or not a tar archive: "+err.Error()+".", another)
}
