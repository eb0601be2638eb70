package lab

import (
	"context"
	_ "embed" // the stack
	"path/filepath"
)

//go:embed sample/ledger.yml
var ledgerStack string

// The ledger's names, and the ports that its tasks publish on their nodes.
const (
	LedgerDatabase     = "ledger_db"
	LedgerVolume       = "ledger_pgdata"
	LedgerDatabasePort = 5432
	LedgerWebPort      = 8080
)

// DeployLedger replaces the services that Up made by the stack ledger: PostgreSQL with the table entries, and two
// replicas of a web service. Neither has a constraint, and every node has both images, so only requeen keeps the
// database with its data. It needs two nodes, and returns the one that runs the database.
func (l *Lab) DeployLedger(ctx context.Context, progress Progress) (node string, err error) {
	st, err := loadState(l.dir)
	if err != nil {
		return "", err
	}
	if err := st.clearForSample(ctx); err != nil {
		return "", err
	}
	images, err := sampleImages(ctx, serial(progress))
	if err != nil {
		return "", err
	}
	for _, n := range st.swarmNodes() {
		if err := st.engine(n.Name).importAs(ctx, filepath.Join(images, "db.tar"), "localhost/ledger-db:15"); err != nil {
			return "", err
		}
	}
	if err := st.deployStack(ctx, "ledger", ledgerStack); err != nil {
		return "", err
	}
	at := st.samplePlaces()
	const query = "docker exec $(docker ps -q --filter name=" + LedgerDatabase + ".) psql -c 'table entries'"
	if err := st.waitScript(ctx, at.db.Name, "PostgreSQL to answer", query); err != nil {
		return "", err
	}
	// Swarm keeps a task whose node meets the new constraints.
	release := "docker service update -d --no-resolve-image --constraint-rm node.hostname==" + at.db.Name + " " + LedgerDatabase
	if err := st.waitScript(ctx, at.front.Name, "the database's constraint to be removed", release); err != nil {
		return "", err
	}
	return at.db.Name, l.WaitServices(ctx, at.front.Name)
}
