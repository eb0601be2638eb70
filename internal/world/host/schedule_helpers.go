package host

import (
	"context"
	"fmt"
	"strings"
)

// CarryHelpers puts the programs for other systems on the host, unless they are there, so that the runs of a
// schedule can send them on. It returns a line for each: the name that those runs look for, and its path.
func (h *Host) CarryHelpers(ctx context.Context, systems []string) ([]byte, error) {
	var list []byte
	for _, system := range systems {
		f, lack := h.pool.helpers.find(system)
		if lack != nil {
			return nil, lack
		}
		kind := programKind{name: "helper" + strings.TrimPrefix(helperName(system), "requeen"), check: "true"} // it does not run here
		path, err := h.ensureProgram(ctx, f, kind)
		if err != nil {
			return nil, err
		}
		list = fmt.Appendf(list, "%s %s\n", helperName(system), path)
	}
	return list, nil
}
