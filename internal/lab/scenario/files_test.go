//go:build lab && torture

package scenario

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const (
	uploadsDir = "/var/lib/docker/volumes/uploads/_data"
	oddInvoice = "2026/März/Rechnung Müller, Anna's [1].pdf"
)

// filesSetup starts a service with a volume, a directory with a SQLite file, one of its files alone, and a disk of its own.
const filesSetup = `set -e
	docker volume create uploads; cd ` + uploadsDir + `
	mkdir -p 2026/März 2025/old; echo draft >"` + oddInvoice + `"; echo old >2025/old/a; ln 2025/old/a 2025/old/same; ln -s a 2025/old/link
	head -c 3000000 /dev/urandom >2025/old/large; chown -hR 33:34 2025 2026; chmod 2750 2026; chmod 640 2026/*/*; touch -d @1700000000 2026/*/* 2025/old
	mkdir -p /srv/site /srv/disk /var/lib/docker/disk; mount --bind /var/lib/docker/disk /srv/disk
	echo good | tee /srv/site/site.conf /srv/disk/page; printf 'SQLite format 3\0 rows' | tee /srv/site/app.db >/srv/site/store
	docker service create -dq --no-resolve-image --stop-signal KILL --name gallery --mount src=uploads,dst=/uploads --mount type=bind,src=/srv/site,dst=/site \
		--mount type=bind,src=/srv/site/site.conf,dst=/site.conf --mount type=bind,src=/srv/disk,dst=/disk localhost/box:1 sleep 9999999`

type oneFile struct{ *shop }

// TestOneFile finds files and puts them back beside a service that keeps running, from both kinds of backups.
func TestOneFile(t *testing.T) {
	s := oneFile{&shop{swarm: newSwarm(t, lab.Options{Name: "onefile", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", filesSetup)
	s.succeeds("m1", `[ -n "$(docker ps -qf name=gallery)" ]`)
	task := s.on("m1", "docker ps -qf name=gallery")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, withoutImages)

	s.does("backup", "run", "state")
	s.putsBackWhatWasFound()
	s.refusesFiles()
	s.continuesAfterAKill()
	s.putsBackBesideMounts()

	s.edit("incremental = true", "incremental = false")
	s.does("backup", "run", "state")
	if b := s.manifest(s.backups()[0].ID); b.Source("volume.uploads").Folder != "" {
		t.Fatal("the backup is still incremental")
	}
	s.refuses([]string{"No file name matches"}, "backup", "find", "single-files") // what was set aside is in no backup
	s.putsBackWhatWasFound()
	s.refusesFiles()

	s.prints(s.run("status", "-all"), "uploads/_data.requeen-")
	cleanup := []string{"host", "cleanup", "-without-copy", "-auto-approve"}
	s.prints(s.does(cleanup...), "single-files was kept: process") // the task still has the former site.conf mounted
	s.shows("docker ps -qf name=gallery", task)
	s.on("m1", "docker service update -q --force --no-resolve-image gallery")
	s.does(cleanup...)
	s.shows("ls -A "+uploadsDir+"/.. /srv/disk /var/lib/requeen/restores | grep -c single-files || true", "0")
}

func (s oneFile) shows(script, want string) {
	s.t.Helper()
	if got := s.on("m1", script); got != want {
		s.t.Errorf("%s:\n%s\nwant:\n%s", script, got, want)
	}
}

func (s oneFile) putsBack(source string, flags ...string) result {
	s.t.Helper()
	r := s.applies(0, append([]string{"-restore=latest", "-only=" + source}, flags...)...)
	s.t.Log(r.both())
	return r
}

// putsBackWhatWasFound types the last line of backup find into a shell, after the file's folders were deleted.
func (s oneFile) putsBackWhatWasFound() {
	const listing = "cd " + uploadsDir + ` && find 2025 2026 -printf '%p %y %m %U:%G %n %T@ %l\n' | sort && cat 2025/old/* 2026/*/* | sha256sum`
	before := s.on("m1", listing)
	s.on("m1", "cd "+uploadsDir+" && rm -r 2025 2026")
	found := s.does("backup", "find", "MÜLLER")
	lines := strings.Split(strings.TrimSpace(found.stdout), "\n")
	typed := exec.CommandContext(s.ctx, "sh", "-c", `requeen() { "$0" "$@" -auto-approve -approve=RQ181; }; `+lines[len(lines)-1], program)
	typed.Dir, typed.Env = s.dir, s.env
	said, err := typed.CombinedOutput()
	if s.t.Log(found.both(), string(said)); err != nil {
		s.t.Fatal(err)
	}
	s.shows(`docker exec $(docker ps -qf name=gallery) cat "/uploads/`+oddInvoice+`"; ls `+uploadsDir, "draft\n2026")
	s.prints(s.putsBack("volume.uploads", "-files=2025/", "-files=/2026"), "4 files were restored", "1 already matched")
	s.shows(listing, before)
}

func (s oneFile) refusesFiles() {
	apply := func(source, path string, words ...string) {
		s.t.Helper()
		s.t.Log(s.refuses(words, "apply", "-auto-approve", "-approve=RQ181", "-restore=latest", "-only="+source, "-files="+path).both())
	}
	apply("volume.uploads", "2026/nothing.pdf", "RQ286", "requeen backup find -- nothing.pdf")
	apply("volume.uploads", "../other", "is outside")
	apply("directory./srv/site", "app.db", "RQ287", "-only=directory./srv/site")
	s.on("m1", "echo newer >>/srv/site/store")
	apply("directory./srv/site", "store", "SQLite", "Nothing was changed")
	s.on("m1", "cd "+uploadsDir+" && mkdir -p /srv/elsewhere && mv 2025 kept && ln -s /srv/elsewhere 2025")
	apply("volume.uploads", "2025/old/large", "a link or a file now", "Nothing was changed")
	s.shows("cd "+uploadsDir+" && ls -A /srv/elsewhere && rm 2025 && mv kept 2025", "")
}

// continuesAfterAKill kills a run at each write of its journal, and types the same command again.
func (s oneFile) continuesAfterAKill() {
	args := []string{"apply", "-auto-approve", "-approve=RQ181", "-restore=latest", "-only=volume.uploads", "-files=" + oddInvoice}
	for write := 1; ; write++ {
		s.on("m1", fmt.Sprintf(`echo newer-%d >"%s/%s"`, write, uploadsDir, oddInvoice))
		r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, write)}, args...)
		if r.status == -1 {
			s.does(args...)
		}
		s.shows(fmt.Sprintf(`cat "%s/%s"; grep -rlx newer-%d %[1]s.requeen-* | wc -l`, uploadsDir, oddInvoice, write), "draft\n1")
		if r.status != -1 {
			s.prints(r, "set aside in "+uploadsDir+".requeen-")
			return
		}
	}
}

func (s oneFile) putsBackBesideMounts() {
	s.on("m1", "echo bad | tee /srv/site/site.conf /srv/disk/page")
	s.prints(s.does("plan", "-json", "-restore=latest", "-only=directory./srv/site", "-files=site.conf"), `"restore-files"`, "RQ182", "docker service update --force gallery")
	s.putsBack("directory./srv/site", "-files=site.conf")
	s.prints(s.putsBack("directory./srv/disk", "-files=page"), "set aside in /srv/disk/.requeen-")
	s.shows("docker exec $(docker ps -qf name=gallery) cat /site/site.conf /site.conf /disk/page", "good\nbad\ngood")
}
