package lab

import (
	"context"
	"path/filepath"
)

// current is the suite that resembles a newly rented server, from Debian's packages alone: sid's
// engine with containerd's image store, BuildKit's client, Compose and a current restic.
const current = "current"

const currentPackages = "docker.io containerd docker-cli docker-buildx docker-compose restic"

// containerdStore chooses the image store that a new installation of Docker 29 has by default.
var containerdStore = layerFile{"etc/docker/daemon.json", `{"features": {"containerd-snapshotter": true}}` + "\n", 0o644}

// CurrentRestic returns the path of sid's restic, which also runs on this machine.
func CurrentRestic(ctx context.Context, say Progress) (string, error) {
	root, err := layerRoot(ctx, current, say)
	return filepath.Join(root, "usr/bin/restic"), err
}
