//go:build lab

package scenario

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestDataIncremental protects the lab's sample with the configuration that init writes, on hosts
// like those that people rent today. make torture also drills the sample, whose data lie on two nodes.
func TestDataIncremental(t *testing.T) {
	s := newRentedShop(t, lab.Options{Name: "incr", Suite: "current", Managers: 1, Workers: 1})
	s.hostsHave(containerdStore)
	mapped := s.mapsAnUpload("old bytes")
	s.storesOnlyChanges()
	s.readsSnapshots()
	s.skipsResticUntilAWrite(mapped)
	if torture() {
		s.prints(s.does("backup", "drill", "-only=application.shop"), "restored volume.shop_pgdata", "4 of 4 services", "shop is proved")
	}
	s.putsOneFileBack()
	s.passesResticChecks()
}

func (s *shop) storesOnlyChanges() {
	s.t.Helper()
	s.does("apply", "-auto-approve")
	first := s.repositoryBytes()
	s.on(s.manager, "echo tonight >/etc/traefik/tonight")
	s.does("apply", "-auto-approve", "-backup")
	if added := s.repositoryBytes() - first; added > first/10 {
		s.t.Errorf("the first night has stored %d bytes, and the second %d", first, added)
	}
	for _, o := range s.backups()[0].Stored {
		stem, _, _ := strings.Cut(o.Name, ".")
		if isOwn := slices.Contains([]string{"swarm", "config", "data", "containers"}, stem); isOwn != (o.Snapshot.ID == "") {
			s.t.Errorf("%s has the snapshot %q", o.Name, o.Snapshot.ID)
		}
	}
	if kept := s.on(s.worker, "ls /var/lib/requeen/restic"); !strings.Contains(kept, "node-"+s.worker+".") || strings.Contains(kept, "node-"+s.manager) {
		s.t.Errorf("the worker has to keep the passwords of its own data alone, and keeps:\n%s", kept)
	}
	s.nothingToDo()
}

func (s *shop) readsSnapshots() {
	s.t.Helper()
	s.prints(s.does("backup", "files", "latest", "/etc/traefik", "tonight", "-out", "-"), "tonight")
	found := s.does("backup", "find", "ONIGH")
	newest := s.backups()[0].ID
	s.prints(found, "directory./etc/traefik tonight 8 B", "in "+newest)
	s.prints(s.does("backup", "files", newest[len(newest)-6:], "/etc/traefik", "*onight"), " tonight")
	s.does("backup", "verify", "latest")
	if drill := s.does("backup", "drill", "latest", "-on", s.worker); hasText(drill.stdout+drill.stderr, "are on record") {
		s.t.Error("the drill has taken the estimated size of a tree for that of its archive")
	}
}

const shopUploads = "/var/lib/docker/volumes/shop_uploads/_data"

func (s *shop) putsOneFileBack() {
	s.t.Helper()
	const tasks = "docker ps -q --filter name=shop_ | sort"
	before, name := s.on(s.manager, tasks), s.on(s.manager, "cd "+shopUploads+"; name=$(ls | head -n 1); rm $name; echo $name")
	s.applies(0, "-restore=latest", "-only=volume.shop_uploads", "-files="+name)
	s.answers()
	if now := s.on(s.manager, tasks); now != before {
		s.t.Errorf("the containers were\n%s\nand are\n%s", before, now)
	}
}

// rollsBackTheDifference undoes a release that has deleted and added uploads, while one has rotted with its time kept.
func (s *shop) rollsBackTheDifference() {
	s.t.Helper()
	const uploads = "cd " + shopUploads + "; sha256sum * | sha256sum; stat -c '%n %h %a %u %y' * | sha256sum; stat -c %i file-*2"
	before := s.on(s.manager, uploads)
	rotten := s.on(s.manager, "set -e; cd "+shopUploads+`; rm file-*0; name=$(ls file-*1 | head -n 1); touch -r $name added
		printf rot | dd of=$name conv=notrunc status=none; touch -r added $name; echo $name`)
	s.on(s.manager, "docker service update -dq --no-resolve-image --label-add release=bad shop_media")
	since := s.on(s.manager, "date +%s")
	s.prints(s.applies(0, "-restore=latest", "-only=application.shop"), "To undo the rollback")
	stopped := s.on(s.manager, "docker events --since "+since+" --until $(date +%s) --filter event=kill --filter label=com.docker.stack.namespace=shop --format '{{.TimeNano}}' | head -n 1")
	s.answers()
	const label = "$(find /var/lib/docker/volumes/shop_pgdata/_data -name backup_label.old)" // only the backup had that file
	for node, files := range map[string]string{s.manager: shopUploads + "/file-*0", s.worker: label} {
		if fetched := s.on(node, "stat -c %.9W "+files+" | tr -d . | sort | tail -n 1"); fetched < since || fetched >= stopped {
			s.t.Errorf("the rollback began at %s and stopped the shop at %s, and %s were fetched at %s", since, stopped, files, fetched)
		}
	}
	s.on(s.manager, "! docker service inspect -f '{{.Spec.Labels}}' shop_media | grep release")
	if now := s.on(s.manager, uploads); now != before {
		s.t.Errorf("the uploads' digests and inodes were\n%s\nand are\n%s", before, now)
	}
	if aside := s.on(s.manager, "ls -A "+shopUploads+".requeen-*"); aside != "added\n"+rotten {
		s.t.Errorf("set aside is:\n%s", aside)
	}
}

func (s *shop) repositoryBytes() (sum int64) {
	s.t.Helper()
	must(s.t, fs.WalkDir(os.DirFS(s.repository()), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	}))
	return sum
}
