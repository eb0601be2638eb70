//go:build lab && torture

package scenario

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

// identifiedServers are the lab's databases that have an identifier.
var identifiedServers = []string{"postgres", "mariadb", "mysql", "mongodb"}

// TestInstanceMarks shows that a database keeps its mark and its size by every method, through a restart and a
// restore, and gets another mark when it starts from nothing.
func TestInstanceMarks(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "marks", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
	say := func(line string) { t.Log(line) }
	_, err := s.lab.DeployDatabases(s.ctx, say)
	must(t, err)
	must(t, s.lab.DeployCondaDatabases(s.ctx, say))
	s.on(s.manager, "docker service rm data_valkey data_queue && docker service update -d --label-add io.requeen.may_shrink=true data_redis")
	s.awaitsIdentifiers()
	s.initialises()
	const archives = `applications {
    exclude          = ["image.*", "volume.data_valkey", "volume.data_queue"]
    may_shrink_files = ["*.part"]
  }`
	const incremental = "incremental = true\n" + archives
	s.edit("\n  applications {}", "\n  "+incremental)
	s.on(s.worker, "head -c 50000000 /dev/zero >/var/lib/docker/volumes/data_sqlite/_data/upload.part")

	first := s.newBackup()
	if d := first.Source("volume.data_sqlite"); d.Lasting == nil || d.Lasting.Files == 0 || d.Lasting.Bytes > 10e6 || d.MayShrink {
		t.Errorf("the volume with upload.part has %+v, and MayShrink is %v", d.Lasting, d.MayShrink)
	}
	if !first.Source("volume.data_redis").MayShrink {
		t.Error("the label of data_redis has no effect")
	}
	for _, service := range identifiedServers {
		d := first.Source("volume.data_" + service)
		if len(d.Instances) != 1 || len(d.Databases) != 1 || d.Instances[0].Directory != d.Databases[0].Directory || d.Instances[0].Kind != d.Databases[0].Kind {
			t.Fatalf("%s has the instances %+v and the databases %+v", service, d.Instances, d.Databases)
		}
	}
	isAsFirst := func(when string) {
		t.Helper()
		now := s.newBackup()
		for _, service := range identifiedServers {
			was, is := first.Source("volume.data_"+service), now.Source("volume.data_"+service)
			t.Logf("%s, %s: %+v, at first %+v", when, service, is.Lasting, was.Lasting)
			isAlike := is.Lasting.Bytes > was.Lasting.Bytes*9/10 && is.Lasting.Files > was.Lasting.Files-20 && is.Lasting.Rule == was.Lasting.Rule
			if !slices.Equal(is.Instances, was.Instances) || !isAlike {
				t.Errorf("%s, %s has %+v and %+v, and had %+v and %+v", when, service, is.Instances, is.Lasting, was.Instances, was.Lasting)
			}
		}
	}
	s.restoresRemovedVolumes(nil)
	s.awaitsIdentifiers()
	isAsFirst("after a restore")
	s.edit(incremental, archives)
	isAsFirst("in archives")
	s.edit(archives, incremental)
	s.scalesServers("0")
	isAsFirst("while down")

	s.succeeds(s.worker, "docker container prune -f && docker volume rm -f data_"+strings.Join(identifiedServers, " data_"))
	s.scalesServers("1")
	s.awaitsIdentifiers()
	fresh := s.newBackup()
	for _, service := range identifiedServers {
		was, is := first.Source("volume.data_"+service), fresh.Source("volume.data_"+service)
		if len(is.Instances) != 1 || is.Instances[0] == was.Instances[0] {
			t.Errorf("after a start from nothing %s has %+v, and had %+v", service, is.Instances, was.Instances)
		}
	}
}

// awaitsIdentifiers waits until the servers answer, and MongoDB has made its first checkpoint.
func (s databases) awaitsIdentifiers() {
	s.t.Helper()
	for _, service := range identifiedServers {
		s.succeeds(s.worker, s.in(service, "/check"))
	}
	s.succeeds(s.worker, "grep -q featureCompatibilityVersion /var/lib/docker/volumes/data_mongodb/_data/collection-*.wt")
}

func (s databases) scalesServers(replicas string) {
	s.t.Helper()
	for _, service := range identifiedServers {
		s.on(s.manager, "docker service scale -d data_"+service+"="+replicas)
		s.succeeds(s.worker, "[ $(docker ps -q --filter name=data_"+service+". | wc -l) = "+replicas+" ]")
	}
}

// newBackup makes a backup and returns its manifest, whatever the run thinks of its data.
func (s databases) newBackup() state.Backup {
	s.t.Helper()
	repo := s.opened()
	defer repo.Close()
	before, err := repo.List(s.ctx)
	must(s.t, err)
	r := s.run("apply", "-auto-approve", "-backup")
	list, err := repo.List(s.ctx)
	if must(s.t, err); len(list) <= len(before) {
		s.t.Fatalf("no backup was made:\n%s", r.both())
	}
	return slices.MaxFunc(list, func(a, b state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
}
