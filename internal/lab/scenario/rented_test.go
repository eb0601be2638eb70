//go:build lab

package scenario

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/lab"
)

const containerdStore = "io.containerd.snapshotter"

// deployReleases gives shop_app an image from BuildKit, and blog_web one of two platforms from the registry. The
// host pulls one platform, whose base layer it shares with a local image.
const deployReleases = `set -e
cd "$(mktemp -d)"
echo built >release
printf 'FROM localhost/shop-app:1\nCOPY release /\n' >Dockerfile
DOCKER_BUILDKIT=1 docker build -q -t localhost/shop-app:1 .
docker service update -dq --force --no-resolve-image shop_app

blog=$registry/blog
docker run --name release --network none localhost/box:1 sh -c 'echo pulled >/release'
docker commit release $blog:native
docker rm release
tar -c release | docker import --platform linux/s390x - $blog:foreign
docker push -q $blog:native
docker push -q $blog:foreign
docker manifest create $blog:1 $blog:native $blog:foreign
docker manifest annotate --arch s390x $blog:1 $blog:foreign
docker manifest push --purge $blog:1
docker rmi $blog:native $blog:foreign
docker service update -dq --with-registry-auth --image $blog:1 blog_web
[ "$(docker service inspect -f '{{len .Spec.TaskTemplate.Placement.Platforms}}' blog_web)" = 2 ]`

// newRentedShop runs the shop and the blog from built and pulled images. The operator has a current restic, a
// sudo login, and the unchanged configuration of init.
func newRentedShop(t *testing.T, o lab.Options) *shop {
	t.Helper()
	say := func(line string) { t.Log(line) }
	s := &shop{swarm: newSwarm(t, o), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{}, say))
	must(t, s.lab.DeployBlog(s.ctx))
	registry, err := s.lab.StartRegistry(s.ctx, say)
	must(t, err)
	s.on(s.manager, "registry="+registry+"\n"+deployReleases)
	s.runsTheReleases()

	programs := t.TempDir()
	must(t, os.Symlink(s.currentRestic(), filepath.Join(programs, "restic")))
	s.env = append(s.env, "PATH="+programs+":"+os.Getenv("PATH"))
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://ops@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	return s
}

func (s *shop) currentRestic() string {
	s.t.Helper()
	path, err := lab.CurrentRestic(s.ctx, func(line string) { s.t.Log(line) })
	must(s.t, err)
	return path
}

// runsTheReleases waits until the services run the images of deployReleases.
func (s *shop) runsTheReleases() {
	s.t.Helper()
	s.succeeds(s.manager, `release() { docker exec $(docker ps -qf name=$1.1) cat /release; }; [ "$(release shop_app) $(release blog_web)" = "built pulled" ]`)
}

// hostsHave expects each of the words among the versions and the image store of both hosts.
func (s *shop) hostsHave(words ...string) {
	s.t.Helper()
	for _, node := range []string{s.manager, s.worker} {
		software := s.on(node, "echo Debian $(cat /etc/debian_version); docker info -f 'Docker {{.ServerVersion}} {{.DriverStatus}}'; restic version")
		s.t.Logf("%s has %s", node, software)
		s.prints(result{stdout: software}, words...)
	}
}

// passesResticChecks has the oldest and the newest restic read every restic repository that a backup names.
// requeen writes packs, indexes and snapshots itself.
func (s *shop) passesResticChecks() {
	s.t.Helper()
	passwords := map[string]string{}
	for _, b := range s.backups() {
		for _, o := range b.Stored {
			if o.Snapshot.ID != "" {
				key := s.snapshotKey(filepath.Join(s.repository(), s.lab.Name(), b.ID, o.Name))
				passwords[key["repository"]] = key["password"]
			}
		}
	}
	if len(passwords) < 2 {
		s.t.Fatalf("the backups of two nodes name %d restic repositories", len(passwords))
	}
	for restic, isOldest := range map[string]bool{"/usr/bin/restic": true, s.currentRestic(): false} {
		version, err := exec.CommandContext(s.ctx, restic, "version").Output()
		if err != nil || bytes.HasPrefix(version, []byte("restic 0.14.")) != isOldest {
			s.t.Fatalf("%s has an unexpected version (%v): %s", restic, err, version)
		}
		for repository, password := range passwords {
			check := exec.CommandContext(s.ctx, restic, "-r", filepath.Join(s.repository(), repository), "--no-lock", "--no-cache", "check", "--read-data")
			check.Env = append(os.Environ(), "RESTIC_PASSWORD="+password)
			out, err := check.CombinedOutput()
			s.t.Logf("%s, checked by %s%s", repository, version, out)
			must(s.t, err)
		}
	}
}

// snapshotKey returns the files of a stored object that names a snapshot, its repository and the password.
func (s *shop) snapshotKey(object string) map[string]string {
	s.t.Helper()
	compressed, err := exec.CommandContext(s.ctx, "age", "-d", "-i", s.identity(), object).Output()
	must(s.t, err)
	plain, err := zstd.NewReader(bytes.NewReader(compressed))
	must(s.t, err)
	defer plain.Close()
	files := map[string]string{}
	for archive := tar.NewReader(plain); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		must(s.t, err)
		text, err := io.ReadAll(archive)
		must(s.t, err)
		files[filepath.Base(header.Name)] = strings.TrimSpace(string(text))
	}
}
