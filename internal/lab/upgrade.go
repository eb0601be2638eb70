package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
)

// InstallEngine is a node's command that installs the version in REQUEEN_ENGINE_VERSION and restarts Docker, as a
// package manager would. It fails unless StageEngine has put that version on the node.
const InstallEngine = enginesDir + "/install"

const enginesDir = "/opt/engines"

// installEngineScript removes each old file first, because a running program can't be overwritten.
const installEngineScript = `#!/bin/sh -eu
cd "` + enginesDir + `/$REQUEEN_ENGINE_VERSION"
find . -type f -exec cp --parents --remove-destination -t / {} +
systemctl daemon-reload
systemctl restart containerd.service docker.service
`

// engineFiles are the files of Debian's docker.io and containerd that a node needs to run them.
var engineFiles = []string{
	"usr/sbin/dockerd", "usr/sbin/docker-proxy", "usr/lib/systemd/system/docker.service",
	"usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/lib/systemd/system/containerd.service",
	"etc/containerd/config.toml",
}

var engineVersionPattern = regexp.MustCompile(`\d+\.\d+\.\d+`)

// StageEngine copies the engine of trixie or sid to the disk of every intact node, for InstallEngine. It returns
// the engine's version without Debian's suffix.
func (l *Lab) StageEngine(ctx context.Context, suite string, progress Progress) (version string, err error) {
	st, err := loadState(l.dir)
	if err != nil {
		return "", err
	}
	root, err := layerRoot(ctx, suite, serial(progress))
	if err != nil {
		return "", err
	}
	banner, err := run(ctx, filepath.Join(root, "usr/sbin/dockerd"), "--version")
	if err != nil {
		return "", err
	}
	if version = engineVersionPattern.FindString(banner); version == "" {
		return "", fmt.Errorf("the engine of %s prints no version: %q", suite, banner)
	}
	for _, n := range st.Nodes {
		if n.Broken != "" {
			continue
		}
		if err := st.stageEngine(ctx, n.Name, root, version); err != nil {
			return "", fmt.Errorf("copying Docker %s to node %s: %w", version, n.Name, err)
		}
	}
	return version, nil
}

// layerRoot returns the directory with the files of a suite's base layer, and builds the layer if it is not cached.
func layerRoot(ctx context.Context, suite string, say Progress) (string, error) {
	unlock, err := lockFile(ctx, filepath.Join(Root, "lock"), "the lock of all labs", say)
	if err != nil {
		return "", err
	}
	defer unlock()
	layer, err := ensureLayer(ctx, suite, say)
	return filepath.Join(layer, "root"), err
}

func (s *state) stageEngine(ctx context.Context, node, from, version string) error {
	if _, err := s.exec(ctx, node, "mkdir -p "+filepath.Join(enginesDir, version)); err != nil {
		return err
	}
	pid, err := s.leader(node)
	if err != nil {
		return err
	}
	nodeRoot := filepath.Join("/proc", strconv.Itoa(pid), "root")
	args := append([]string{"--parents", "-t", filepath.Join(nodeRoot, enginesDir, version)}, engineFiles...)
	cmd := exec.CommandContext(ctx, "cp", args...)
	cmd.Dir = from
	if _, err := output(cmd); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(nodeRoot, InstallEngine), []byte(installEngineScript), 0o755)
}
