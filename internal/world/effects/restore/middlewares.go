package restore

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/application/traefik"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/host"
)

// mergedMiddlewares returns an archive with the host's panels.MiddlewaresFile and the entries that some route files miss
// in it, or nil if there are none. writeOld writes an archive with the backup's file.
func mergedMiddlewares(ctx context.Context, h *host.Host, routes []string, writeOld func(io.Writer) error) ([]byte, error) {
	files := h.ReadFiles(ctx, slices.Concat(routes, []string{panels.MiddlewaresFile}))
	current, hasAnswered := files[panels.MiddlewaresFile]
	if isTruncated := len(current) >= 1<<20; !hasAnswered || isTruncated {
		return nil, errors.New(panels.MiddlewaresFile + " could not be read")
	}
	var names []string
	for _, route := range routes {
		names = append(names, traefik.MissingMiddlewares(files[route], current)...)
	}
	if len(names) == 0 {
		return nil, nil
	}
	var old, merged bytes.Buffer
	if err := writeOld(&old); errors.As(err, new(*archive.MissingError)) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for in, out := tar.NewReader(&old), tar.NewWriter(&merged); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			err = out.Close()
			return merged.Bytes(), err
		} else if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(in)
		if err == nil && header.Typeflag == tar.TypeReg {
			if content, err = traefik.WithMiddlewares(current, content, names); bytes.Equal(content, current) {
				return nil, err
			}
		}
		header.Size = int64(len(content))
		if err = errors.Join(err, out.WriteHeader(header)); err == nil {
			_, err = out.Write(content)
		}
		if err != nil {
			return nil, err
		}
	}
}
