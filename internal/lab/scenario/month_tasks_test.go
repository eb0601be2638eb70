//go:build lab

package scenario

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/docker/docker/api/types/container"
	api "github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// The backend reads tasks and files through the hosts' sockets and /proc, which starts no process.

func (b *labBackend) socketOf(host string) string {
	socket, err := b.lab.Socket(host)
	must(b.t, err)
	return socket
}

// rootOf returns the path on this machine of a host's root directory.
func (b *labBackend) rootOf(host string) string {
	return strings.TrimSuffix(b.socketOf(host), "/run/docker.sock")
}

// engineOf returns a client that keeps no connection, and so needs no Close.
func (b *labBackend) engineOf(host string) *client.Client {
	engine, err := client.NewClientWithOpts(
		client.WithHTTPClient(&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}),
		client.WithHost("unix://"+b.socketOf(host)), client.WithVersion("1.44"))
	must(b.t, err)
	return engine
}

func (b *labBackend) membership(host string) api.Info {
	info, err := b.engineOf(host).Info(b.ctx)
	must(b.t, err)
	return info.Swarm
}

func exitsAtOnce(env []string) bool {
	return slices.ContainsFunc(env, func(pair string) bool { return strings.HasPrefix(pair, "EXIT=") })
}

// Tasks leaves out the containers of a bad release, which run only for a moment.
func (b *labBackend) Tasks() (tasks []simulator.Task) {
	for _, host := range b.hosts() {
		engine := b.engineOf(host)
		listed, err := engine.ContainerList(b.ctx, container.ListOptions{})
		must(b.t, err)
		for _, entry := range listed {
			c, err := engine.ContainerInspect(b.ctx, entry.ID)
			if err != nil && strings.Contains(err.Error(), "No such container") {
				continue
			}
			must(b.t, err)
			task := simulator.Task{ID: c.ID, Service: c.Config.Labels["com.docker.swarm.service.name"], Host: host}
			if task.Service == "" || !c.State.Running || exitsAtOnce(c.Config.Env) {
				continue
			}
			if dir := b.mountOf(host, c); dir != "" {
				task.Files = b.filesBelow(dir)
			}
			tasks = append(tasks, task)
		}
	}
	return tasks
}

// mountOf returns the path on this machine of a container's first writable mount, or "". The path leads through the
// container's process, which keeps its directory even if another one has taken that name on the host.
func (b *labBackend) mountOf(host string, c container.InspectResponse) string {
	mount := lists.Find(c.Mounts, func(m container.MountPoint) bool { return m.RW })
	if mount.Destination == "" {
		return ""
	}
	return fmt.Sprintf("%s/proc/%d/root%s", b.rootOf(host), c.State.Pid, mount.Destination)
}

func (b *labBackend) Write(task simulator.Task, files ...string) {
	c, err := b.engineOf(task.Host).ContainerInspect(b.ctx, task.ID)
	must(b.t, err)
	for _, name := range files {
		must(b.t, os.WriteFile(filepath.Join(b.mountOf(task.Host, c), name), []byte(name), 0o600))
	}
}

func (b *labBackend) Remove(task simulator.Task, files ...string) {
	c, err := b.engineOf(task.Host).ContainerInspect(b.ctx, task.ID)
	must(b.t, err)
	for _, name := range files {
		must(b.t, os.Remove(filepath.Join(b.mountOf(task.Host, c), name)))
	}
}

func (b *labBackend) Files(host string) (files []string) {
	for _, dir := range []string{"/var/lib/docker/volumes", "/srv"} {
		for _, name := range b.filesBelow(b.rootOf(host) + dir) {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}

// filesBelow returns the relative paths of the regular files in a directory, which may be missing.
func (b *labBackend) filesBelow(dir string) (files []string) {
	must(b.t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) { // the latter if a container is just ending
			return nil
		}
		if err == nil && entry.Type().IsRegular() {
			files = append(files, name)
		}
		return err
	}))
	return files
}
