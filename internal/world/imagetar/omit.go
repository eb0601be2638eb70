package imagetar

import (
	"archive/tar"
	"io"
	"path"
	"regexp"
)

// Skipper is implemented by an archive reader that can skip bytes without fetching them.
type Skipper interface {
	Skip(bytes int64) error
}

// minOmittableLayerBytes is the minimum size in bytes of a layer that may be dropped from an archive. Small layers, such
// as the empty layer, recur on top of different parent layers, and Docker's classic image store then needs their files
// again.
const minOmittableLayerBytes = 256 << 10

// isContentAddressed reports whether a file's name is derived from its content, so that the name means the same bytes
// in every archive.
var isContentAddressed = regexp.MustCompile(`^(blobs/sha256/[0-9a-f]{64}|[0-9a-f]{64}/layer\.tar)$`).MatchString

// OmitLoadedLayers copies an image archive without the layers whose file names are in loaded, and returns the names of the large
// layers that it has copied. An engine does not look for a layer that it already has, and rejects the copy if any other
// layer is missing. The copy is completed only after the archive has been read to its end, because a reader may report
// corruption only there.
func OmitLoadedLayers(to io.Writer, archive io.Reader, loaded map[string]bool) (copied []string, _ error) {
	in, out := tar.NewReader(archive), tar.NewWriter(to)
	buffer := make([]byte, 256<<10)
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
		isLayer := header.Typeflag == tar.TypeReg && header.Size >= minOmittableLayerBytes && isContentAddressed(name)
		if isLayer && loaded[name] {
			if s, canSkip := archive.(Skipper); canSkip {
				if err := s.Skip(header.Size + tarPaddingBytes(header.Size)); err != nil {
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
