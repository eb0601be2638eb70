//go:build lab

package scenario

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// placesSetup makes a bind volume, a volume that is mounted only while a container uses it, and a file behind a
// link. The work directory in the options of the second stands for a password.
const placesSetup = `set -e
	cd /var/lib/docker; mkdir -p 'places/bound dir/cache' places/lower places/upper places/hunter2 /etc/places
	docker volume create --label app=shop -o type=none -o o=bind -o "device=$PWD/places/bound dir" bound
	docker volume create -o type=overlay -o device=overlay -o o=lowerdir=$PWD/places/lower,upperdir=$PWD/places/upper,workdir=$PWD/places/hunter2 share
	echo bound | tee 'places/bound dir/kept' 'places/bound dir/cache/left' 'places/bound dir/left.log'
	echo shared >places/upper/kept
	echo file >/etc/places/real; chown 70:71 /etc/places/real; chmod 640 /etc/places/real; ln -s real /etc/places/acme.json`

const placesBlocks = `
  volume "bound" {
    node    = "w1"
    exclude = ["/cache", "*.log"]
  }
  volume "share" {
    node = "w1"
  }
  directory "acme" {
    node = "w1"
    path = "/etc/places/acme.json"
  }
`

// declaresPlaces has places of every kind on w1 backed up.
func (s *swarm) declaresPlaces() {
	s.t.Helper()
	s.on("w1", placesSetup)
	s.edit(databaseVolume, databaseVolume+placesBlocks)
}

// prunesWhileQuiet runs a panel's nightly prune while a killed run has left the database without a task.
func (s *swarm) prunesWhileQuiet() {
	s.t.Helper()
	if out := s.on("m1", "docker service ls --filter name=db --format '{{.Replicas}}'"); out != "0/0" {
		s.t.Fatalf("the database is at %s", out)
	}
	s.on("w1", `for image in $(docker images --format '{{.Repository}}:{{.Tag}}' | grep -v database); do docker create --label keep "$image" none; done
		docker container prune -f --filter 'label!=keep' && docker image prune -af && docker container prune -f`)
	if s.on("w1", "docker images -q localhost/database:1") == "" {
		s.t.Fatal("the prune has taken the database's only image")
	}
}

// placesComeBack loses the bind volume with its directory and the file with its parent, changes the mounted volume,
// and restores them.
func (s *swarm) placesComeBack() {
	s.t.Helper()
	if out := s.does("backup", "files", "latest", "acme", "-out", "-").stdout; out != "file\n" {
		s.t.Errorf("the file in the backup is %q", out)
	}
	s.on("w1", `docker volume rm bound share && cd /var/lib/docker/places && rm -r 'bound dir' /etc/places && echo later >upper/kept`)
	p := s.planFile("places.plan", "-restore=latest", "-only=volume.bound,volume.share,directory.acme")
	s.does("apply", "-digest", p.Digest, "places.plan")
	got := s.on("w1", `cd /var/lib/docker/places; ls -A 'bound dir'; cat upper/kept upper/.requeen-*/kept /etc/places/acme.json
		stat -c '%u:%g %a' /etc/places/acme.json; docker volume inspect bound -f '{{.Labels.app}} {{.Options.device}}'`)
	if want := "kept\nshared\nlater\nfile\n70:71 640\nshop /var/lib/docker/places/bound dir"; got != want {
		s.t.Errorf("after the restore there is\n%s\nwant\n%s", got, want)
	}
	s.does("host", "cleanup", "-auto-approve", "-without-copy")
	if out := s.on("w1", "ls -A /var/lib/docker/places/upper"); out != "kept" {
		s.t.Errorf("after a cleanup the volume holds %q", out)
	}
	s.noHolders()
	must(s.t, filepath.WalkDir(s.journal, func(file string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(file)
		if strings.Contains(string(text), "hunter2") {
			s.t.Errorf("%s holds an option of a volume", file)
		}
		return err
	}))
}

// noHolders asserts that no holder, image of one or mount of a volume is left.
func (s *swarm) noHolders() {
	s.t.Helper()
	if out := s.on("w1", "docker ps -a --filter label=io.requeen.holder --format '{{.Names}}'; docker images -q requeen-holder; grep volumes/share /proc/mounts; true"); out != "" {
		s.t.Errorf("holders have left:\n%s", out)
	}
}
