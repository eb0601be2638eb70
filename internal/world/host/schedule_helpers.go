package host

import (
	"context"
	"fmt"
	"strings"
)

// UploadHelpersForPlatforms uploads the requeen binaries for other platforms to the host, unless it has them, so that a
// schedule's runs can upload them to other nodes. It returns one line for each binary, with the file name that those
// runs look for and the binary's path.
func (h *Host) UploadHelpersForPlatforms(ctx context.Context, systems []string) ([]byte, error) {
	var list []byte
	for _, system := range systems {
		f, notFound := h.pool.helpers.findBinary(system)
		if notFound != nil {
			return nil, notFound
		}
		// The binary is for another platform, so it can't be run here as a check.
		kind := programKind{name: "helper" + strings.TrimPrefix(helperFileName(system), "requeen"), check: "true"}
		path, err := h.ensureProgram(ctx, f, kind)
		if err != nil {
			return nil, err
		}
		list = fmt.Appendf(list, "%s %s\n", helperFileName(system), path)
	}
	return list, nil
}
