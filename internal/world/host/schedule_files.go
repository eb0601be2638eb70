package host

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// ScheduleFiles returns the configuration files and variable values of an installed schedule, under the keys
// config/NAME and values/NAME. They may contain secrets.
func (h *Host) ScheduleFiles(ctx context.Context, cluster, backup string) (map[string][]byte, error) {
	dir := h.pool.stateDir() + "/schedules/" + systemd.ScheduleName(cluster, backup) + "/files"
	var out bytes.Buffer
	command := ssh.Command{Script: `cd "$1" && tar -cf - config values`, Args: []string{dir}, Stdout: &out, Root: true}
	if err := h.Run(ctx, command); err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for archive := tar.NewReader(&out); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Typeflag != tar.TypeReg || !fs.ValidPath(header.Name) {
			continue
		}
		if files[header.Name], err = io.ReadAll(archive); err != nil {
			return nil, err
		}
	}
}
