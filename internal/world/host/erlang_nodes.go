package host

import (
	"context"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// findErlangNodeDirsScript finds the data folders of Erlang nodes in the given directories. For each, it prints the directory,
// the folder and the time of the folder's last change. It searches no deeper, so that a program which mounts a whole
// disk is not taken for the folder's owner.
const findErlangNodeDirsScript = `for dir; do
	for node in "$dir"/mnesia/*@* "$dir"/Mnesia.*@* "$dir"/rabbit@*; do
		[ ! -d "$node" ] || printf '%s\0%s\0%s\0' "$dir" "$node" "$(find -H "$node" -maxdepth 1 -printf '%T@\n' | LC_ALL=C sort -n | tail -n 1)"
	done
done`

var (
	// erlangNodeNamePattern matches NAME@HOSTNAME.
	erlangNodeNamePattern = regexp.MustCompile(`^[\w.-]+@\w[\w.-]{0,63}$`)
	// ignoredErlangNodePattern matches the names of Erlang nodes with a fixed address instead of a hostname, and the
	// folders that RabbitMQ creates next to a node's folder.
	ignoredErlangNodePattern = regexp.MustCompile(`@(localhost|nohost|\d+(\.\d+){3})$|-(plugins-expand|upgrade-backup)$`)
)

// ErlangNodeDir describes a folder in which an Erlang program, such as RabbitMQ, stores its data under its hostname.
type ErlangNodeDir struct {
	// SearchedDirectory is the searched directory in which the folder was found.
	SearchedDirectory string
	// ErlangNodeName is the Erlang node's name, such as rabbit@mq1.
	ErlangNodeName string
	// ChangedAtUnixSeconds is the time of the folder's last change, in seconds since the Unix epoch.
	ChangedAtUnixSeconds float64
}

// FindErlangNodeDirs returns the data folders of Erlang nodes in the given directories, which containers mount. It skips a
// directory that does not exist.
func (h *Host) FindErlangNodeDirs(ctx context.Context, directories []string) ([]ErlangNodeDir, error) {
	if len(directories) == 0 {
		return nil, nil
	}
	out, err := h.Output(ctx, ssh.Command{Script: findErlangNodeDirsScript, Args: directories, Root: true})
	return parseErlangNodes(out), err
}

func parseErlangNodes(out string) (list []ErlangNodeDir) {
	for fields := strings.Split(out, "\x00"); len(fields) > 3; fields = fields[3:] {
		name := strings.TrimPrefix(path.Base(fields[1]), "Mnesia.")
		changedAt, err := strconv.ParseFloat(fields[2], 64)
		if err != nil {
			continue
		}
		if erlangNodeNamePattern.MatchString(name) && !ignoredErlangNodePattern.MatchString(name) {
			list = append(list, ErlangNodeDir{fields[0], name, changedAt})
		}
	}
	return list
}
