package reach

import (
	"io"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
)

// Reporting lets a repository tell how far it has read back what was stored.
func Reporting(progress func(ports.StoreProgress)) func(*repository.Options) {
	return func(o *repository.Options) {
		o.Reads = func(n int64) { progress(ports.StoreProgress{Stage: ports.StageCheck, Bytes: n}) }
	}
}

// Counting reports how much was read from r.
func Counting(r io.Reader, stage string, total int64, progress func(ports.StoreProgress)) io.Reader {
	return &CountingReader{R: r, Report: func(n int64) { progress(ports.StoreProgress{Stage: stage, Bytes: n, Total: total}) }}
}

type CountingReader struct {
	R      io.Reader
	n      int64
	Report func(int64)
}

func (c *CountingReader) Read(p []byte) (int, error) {
	n, err := c.R.Read(p)
	c.n += int64(n)
	c.Report(c.n)
	return n, err
}
