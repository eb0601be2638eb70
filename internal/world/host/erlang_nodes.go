package host

import (
	"context"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// erlangNodesScript prints the directory, an Erlang node's folder in it, and the time of that folder's last change.
// It searches no deeper, so that a program which mounts a whole disk is not taken for the owner.
const erlangNodesScript = `for dir; do
	for node in "$dir"/mnesia/*@* "$dir"/Mnesia.*@* "$dir"/rabbit@*; do
		[ ! -d "$node" ] || printf '%s\0%s\0%s\0' "$dir" "$node" "$(find -H "$node" -maxdepth 1 -printf '%T@\n' | LC_ALL=C sort -n | tail -n 1)"
	done
done`

// erlangNodeName matches NAME@HOSTNAME. notHostname matches fixed addresses, and RabbitMQ's folders beside a node's.
var (
	erlangNodeName = regexp.MustCompile(`^[\w.-]+@\w[\w.-]{0,63}$`)
	notHostname    = regexp.MustCompile(`@(localhost|nohost|\d+(\.\d+){3})$|-(plugins-expand|upgrade-backup)$`)
)

// ErlangNode is a folder in which a program such as RabbitMQ keeps its data under its hostname.
type ErlangNode struct {
	Directory string  // that was searched
	Name      string  // such as rabbit@mq1
	ChangedAt float64 // Unix time
}

// ErlangNodes searches directories that containers mount. One that does not exist has none.
func (h *Host) ErlangNodes(ctx context.Context, directories []string) ([]ErlangNode, error) {
	if len(directories) == 0 {
		return nil, nil
	}
	out, err := h.Output(ctx, ssh.Command{Script: erlangNodesScript, Args: directories, Root: true})
	return parseErlangNodes(out), err
}

func parseErlangNodes(out string) (list []ErlangNode) {
	for fields := strings.Split(out, "\x00"); len(fields) > 3; fields = fields[3:] {
		name := strings.TrimPrefix(path.Base(fields[1]), "Mnesia.")
		changedAt, err := strconv.ParseFloat(fields[2], 64)
		if err == nil && erlangNodeName.MatchString(name) && !notHostname.MatchString(name) {
			list = append(list, ErlangNode{fields[0], name, changedAt})
		}
	}
	return list
}
