package host

import (
	"context"
	"encoding/base64"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// readFilesScript prints a line for each argument: its first megabyte in base64, or nothing where it is no file.
const readFilesScript = `for file; do if [ -f "$file" ]; then head -c 1048576 -- "$file" | base64 | tr -d '\n'; fi; echo; done`

// ReadFiles returns the contents of small files by their paths. That of a path with no file is empty. A path for
// which the host gives no answer before ctx ends has no entry.
func (h *Host) ReadFiles(ctx context.Context, paths []string) map[string][]byte {
	contents := map[string][]byte{}
	lines := h.linesUntil(ctx, ssh.Command{Script: readFilesScript, Args: paths, Root: true})
	for i, line := range lines[:min(len(lines), len(paths))] {
		if content, err := base64.StdEncoding.DecodeString(strings.TrimSpace(line)); err == nil {
			contents[paths[i]] = content
		}
	}
	return contents
}
