package imagetar

import (
	"archive/tar"
	"io"
	"path"
	"regexp"
)

// Skipper is an archive that can pass over bytes without fetching them.
type Skipper interface {
	Skip(bytes int64) error
}

// smallestOmitted is the size from which a layer is left out. Small layers, such as the empty one, recur on top of
// different others, where the classic store needs their files again.
const smallestOmitted = 256 << 10

// isNamedByContent reports whether a file has the same bytes in every archive.
var isNamedByContent = regexp.MustCompile(`^(blobs/sha256/[0-9a-f]{64}|[0-9a-f]{64}/layer\.tar)$`).MatchString

// Omit copies an archive without the layers that are in loaded, and returns the names of the other ones. An engine
// looks for no layer in an archive that it has already, and refuses the copy if it lacks one. The copy ends only
// once the archive was read to its end, where damage shows.
func Omit(to io.Writer, archive io.Reader, loaded map[string]bool) (copied []string, _ error) {
	in, out, buffer := tar.NewReader(archive), tar.NewWriter(to), make([]byte, 256<<10)
	for {
		header, err := in.Next()
		if err == io.EOF { //nolint:errorlint // only the very value is the end of a stream
			if _, err := io.Copy(io.Discard, archive); err != nil {
				return nil, err
			}
			return copied, out.Close()
		}
		if err != nil {
			return nil, err
		}
		name := path.Clean(header.Name)
		isLayer := header.Typeflag == tar.TypeReg && header.Size >= smallestOmitted && isNamedByContent(name)
		if isLayer && loaded[name] {
			if s, canSkip := archive.(Skipper); canSkip {
				if err := s.Skip(header.Size + padding(header.Size)); err != nil {
					return nil, err
				}
				in = tar.NewReader(archive)
			}
			continue
		}
		if isLayer {
			copied = append(copied, name)
		}
		if err := out.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil {
			return nil, err
		}
	}
}
