package host

import (
	"context"
	"encoding/base64"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// readFileHeadsScript prints one line for each path argument: the file's first megabyte in base64, or an empty line if the
// path is not a regular file.
const readFileHeadsScript = `for file; do if [ -f "$file" ]; then head -c 1048576 -- "$file" | base64 | tr -d '\n'; fi; echo; done`

// ReadFiles returns the contents of small files, by path. A path that is not a regular file has empty contents. A path
// has no entry if the host does not answer for it before ctx ends.
func (h *Host) ReadFiles(ctx context.Context, paths []string) map[string][]byte {
	contents := map[string][]byte{}
	lines := h.outputLinesIgnoringErrors(ctx, ssh.Command{Script: readFileHeadsScript, Args: paths, Root: true})
	for i, line := range lines[:min(len(lines), len(paths))] {
		if content, err := base64.StdEncoding.DecodeString(strings.TrimSpace(line)); err == nil {
			contents[paths[i]] = content
		}
	}
	return contents
}
