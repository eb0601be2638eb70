// Command volumeplugin is a managed volume plugin. It keeps each volume in /store, and mounts it only while
// a container uses it. Like the plugin for sshfs it reports its own paths, not the host's; of a volume whose
// name begins with "quiet" it lists no path, as the protocol allows.
package main

import (
	"encoding/json"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
)

const store, mounts = "/store/", "/mnt/volumes/"

type volume struct{ Name, Mountpoint string }

type answer struct {
	Err        string
	Implements []string `json:",omitempty"`
	Mountpoint string   `json:",omitempty"`
	Volume     *volume  `json:",omitempty"`
	Volumes    []volume `json:",omitempty"`
}

type plugin struct {
	sync.Mutex
	users map[string]int
}

func described(name string) volume {
	if strings.HasPrefix(name, "quiet") {
		return volume{Name: name}
	}
	return volume{name, mounts + name}
}

func (p *plugin) do(call, name string) (a answer, err error) {
	switch call {
	case "/Plugin.Activate":
		a.Implements = []string{"VolumeDriver"}
	case "/VolumeDriver.Create":
		err = os.MkdirAll(store+name, 0o755)
	case "/VolumeDriver.Remove":
		err = os.RemoveAll(store + name)
	case "/VolumeDriver.Get":
		v := described(name)
		a.Volume = &v
		_, err = os.Stat(store + name)
	case "/VolumeDriver.List":
		var entries []os.DirEntry
		entries, err = os.ReadDir(store)
		for _, e := range entries {
			a.Volumes = append(a.Volumes, described(e.Name()))
		}
	case "/VolumeDriver.Path":
		a.Mountpoint = mounts + name
	case "/VolumeDriver.Mount":
		if a.Mountpoint = mounts + name; p.users[name] == 0 {
			err = errors.Join(os.MkdirAll(a.Mountpoint, 0o755), syscall.Mount(store+name, a.Mountpoint, "", syscall.MS_BIND, ""))
		}
		p.users[name]++
	case "/VolumeDriver.Unmount":
		if p.users[name]--; p.users[name] == 0 {
			err = syscall.Unmount(mounts+name, syscall.MNT_DETACH)
		}
	}
	return a, err
}

func (p *plugin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.Lock()
	defer p.Unlock()
	var request struct{ Name string }
	_ = json.NewDecoder(r.Body).Decode(&request) // some calls have no body
	a, err := p.do(r.URL.Path, request.Name)
	if err != nil {
		a = answer{Err: err.Error()}
	}
	_ = json.NewEncoder(w).Encode(a)
}

func main() {
	listener, err := net.Listen("unix", "/run/docker/plugins/disks.sock")
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.Serve(listener, &plugin{users: map[string]int{}}))
}
