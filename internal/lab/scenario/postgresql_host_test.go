//go:build lab

package scenario

import (
	_ "embed" // the scripts
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

var (
	//go:embed testdata/postgresql/start.sh
	postgresStartScript string
	//go:embed testdata/postgresql/fill.sh
	postgresFillScript string
	//go:embed testdata/postgresql/load.sh
	postgresLoadScript string
	//go:embed testdata/postgresql/check.sh
	postgresCheckScript string
)

// postgresHost is one node with PostgreSQL servers. A server's container and its volume have the same name.
type postgresHost struct {
	*shop
	servers []string
}

// newPostgresHost runs Debian's PostgreSQL as pg15, and likewise some versions from conda-forge.
func newPostgresHost(t *testing.T, name string, condaVersions ...string) *postgresHost {
	t.Helper()
	h := &postgresHost{shop: &shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1}), manager: "m1"}}
	must(t, h.lab.ImportPostgreSQL(h.ctx, "m1", func(line string) { t.Log(line) }, condaVersions...))
	for _, version := range append(condaVersions, "15") {
		h.starts("pg"+version, version, "", "")
		h.servers = append(h.servers, "pg"+version)
	}
	h.inEachServer(postgresFillScript)
	h.does("init", "-name", h.lab.Name(), "-out", "written", "-from", "ssh://root@"+h.address("m1"),
		"-repository", "file://"+h.repository(), "-identity", h.identity())
	h.adopts("written/cluster.rq.hcl")
	h.edit(initApplications, withoutImages)
	return h
}

func (h *postgresHost) starts(server, version, dockerFlags, initdbFlags string) {
	h.t.Helper()
	h.on("m1", fmt.Sprintf(`docker run -d --name %[1]s -v %[1]s:/var/lib/postgresql --network none --restart always \
		--stop-signal INT -u postgres -e PGDATA=/var/lib/postgresql/data -e PGHOST=/tmp -e PATH=/usr/lib/postgresql/15/bin:/bin \
		%s localhost/postgres%s:1 sh -c %s start %s`, server, dockerFlags, version, singleQuoted(postgresStartScript), initdbFlags))
}

// inEachServer runs a script in all containers, once their servers answer.
func (h *postgresHost) inEachServer(script string) {
	h.t.Helper()
	const await = `timeout 120 sh -c "until psql -c '' 2>/dev/null; do sleep 0.5; done" || exit` + "\n"
	h.atOnce(h.servers, func(server string) error {
		_, err := h.lab.Run(h.ctx, "m1", fmt.Sprintf("docker exec %s sh -c %s || { docker logs --tail 20 %[1]s >&2; exit 1; }",
			server, singleQuoted(await+script)))
		return err
	})
}

func (h *postgresHost) query(server, statement string) string {
	h.t.Helper()
	return h.on("m1", "docker exec "+server+" psql -qAtc "+singleQuoted(statement))
}

func (h *postgresHost) startsLoad() {
	h.t.Helper()
	for _, server := range h.servers {
		h.on("m1", "docker exec -d "+server+" sh -c "+singleQuoted(postgresLoadScript))
	}
}

// postgresCommits are the transactions of pgbench that a snapshot of a server shows.
type postgresCommits struct {
	snapshot string
	count    int
}

// commits returns what each server has committed so far.
func (h *postgresHost) commits() map[string]postgresCommits {
	h.t.Helper()
	all := map[string]postgresCommits{}
	for _, server := range h.servers {
		var c postgresCommits
		row := h.query(server, "select txid_current_snapshot() || ' ' || count(*) from pgbench_history")
		_, err := fmt.Sscan(row, &c.snapshot, &c.count)
		must(h.t, err)
		all[server] = c
	}
	return all
}

// postgresBackup is a backup with the commits from before it.
type postgresBackup struct {
	state.Backup
	before map[string]postgresCommits
}

// backsUpByAPI expects a backup without a fallback or a pause.
func (h *postgresHost) backsUpByAPI() postgresBackup {
	h.t.Helper()
	before := h.commits()
	h.hasNoAlarm(h.does("apply", "-auto-approve", "-backup"))
	return postgresBackup{h.newestBy(database.ByBackupAPI), before}
}

func (h *postgresHost) hasNoAlarm(r result) {
	h.t.Helper()
	alarms := regexp.MustCompile(`[Pp]aused|at risk|can't be copied|has shrunk|has lost|rewritten|new or empty|RQ191|RQ452|` +
		inconsistentCopyNote.String())
	if alarm := alarms.FindString(oneLine(r.both())); alarm != "" || r.status != 0 {
		h.t.Errorf("exit %d with the alarm %q:\n%s", r.status, alarm, r.both())
	}
}

// newestBy returns the newest backup. It has to have only good copies, and each server by a method.
func (h *postgresHost) newestBy(method string) state.Backup {
	h.t.Helper()
	repo := h.opened()
	defer repo.Close()
	list, err := repo.List(h.ctx)
	must(h.t, err)
	b := slices.MaxFunc(list, func(a, b state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
	for _, d := range b.Data {
		if d.Missing || d.Disturbed || d.Suspect != "" || d.Failure != "" {
			h.t.Errorf("backup %s has %+v", b.ID, d)
		}
	}
	for _, server := range h.servers {
		d := b.Source("volume." + server)
		hasMethod := d != nil && len(d.Databases) == 1 && d.Databases[0].Method == method
		if !hasMethod || d.Stream != (method == database.ByBaseBackup) {
			h.t.Fatalf("backup %s has not copied %s by %s: %+v", b.ID, server, method, d)
		}
		if pages := d.Databases[0].Pages; pages == nil || len(pages.CorruptFiles) > 0 {
			h.t.Errorf("backup %s has verified the pages of %s with the result %+v", b.ID, server, pages)
		}
	}
	return b
}

// restores replaces the data of all servers, and checks them.
func (h *postgresHost) restores(b postgresBackup, flags ...string) {
	h.t.Helper()
	only := "-only=volume." + strings.Join(h.servers, ",volume.")
	r := h.does(append([]string{"apply", "-auto-approve", "-approve=" + diag.DataReplaced, "-restore=" + b.ID, only}, flags...)...)
	for _, server := range h.servers {
		h.prints(r, "PostgreSQL of "+server+" continues on timeline")
	}
	h.holds(b.before)
}

// holds expects each server to be just restored, to be consistent, and to have every one of some commits.
func (h *postgresHost) holds(commits map[string]postgresCommits) {
	h.t.Helper()
	h.inEachServer(postgresCheckScript)
	for server, c := range commits {
		found := h.query(server, "select count(*) from pgbench_history where txid_visible_in_snapshot(xid, '"+c.snapshot+"')")
		if found != fmt.Sprint(c.count) {
			h.t.Errorf("%s has %s of the %d commits from before the backup", server, found, c.count)
		}
	}
}
