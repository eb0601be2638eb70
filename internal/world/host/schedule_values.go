package host

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// ScheduleValues returns the variable values of an installed schedule, by name. They may contain secrets.
func (h *Host) ScheduleValues(ctx context.Context, cluster, backup string) (map[string][]byte, error) {
	dir := h.pool.stateDir() + "/schedules/" + systemd.ScheduleName(cluster, backup) + "/files"
	var out bytes.Buffer
	command := ssh.Command{Script: `cd "$1" && tar -cf - values`, Args: []string{dir}, Stdout: &out, Root: true}
	if err := h.Run(ctx, command); err != nil {
		return nil, err
	}
	values := map[string][]byte{}
	for archive := tar.NewReader(&out); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if err != nil {
			return nil, err
		}
		name, isValue := strings.CutPrefix(header.Name, "values/")
		if header.Typeflag != tar.TypeReg || !isValue {
			continue
		}
		if values[name], err = io.ReadAll(archive); err != nil {
			return nil, err
		}
	}
}
