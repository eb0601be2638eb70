package lab

import (
	"context"
	"fmt"
)

// VolumeServices is the number of services with plain volumes that DeployVolumes creates.
const VolumeServices = 10

const (
	importIdleImage = `tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') 2>/dev/null |
	docker import - localhost/idle:1`
	fillVolume = `docker volume create %[1]s && head -c %[2]d /dev/urandom |
	split -b 100000 - /var/lib/docker/volumes/%[1]s/_data/`
	createService = `docker service create -dq --no-resolve-image --dns 127.0.0.1 --name %s --constraint node.hostname==%s `
	idleService   = `--stop-signal KILL localhost/idle:1 /bin/sleep infinity`
	// databaseService is the end of the command that creates PostgreSQL.
	databaseService = `--mount src=shop_pgdata,dst=/var/lib/postgresql --stop-signal INT -u postgres \
	-e PGDATA=/var/lib/postgresql/data -e PGHOST=/tmp -e PATH=/usr/lib/postgresql/15/bin:/bin localhost/postgres15:1 \
	sh -c '[ -e $PGDATA/PG_VERSION ] || initdb --no-sync --no-locale --auth=trust --data-checksums
		exec postgres -k /tmp -h "" -c max_slot_wal_keep_size=1GB'`
)

// DeployVolumes replaces the lab's services by app0 to app9, which are spread over all nodes, and PostgreSQL as shop_db
// on the last node. Each of the ten has 3 MB in so many volumes: the first is named like the service.
func (l *Lab) DeployVolumes(ctx context.Context, volumesPerService int, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	nodes := st.swarmNodes()
	manager, database := nodes[0].Name, nodes[len(nodes)-1].Name
	if err := l.ImportPostgreSQL(ctx, database, progress); err != nil {
		return err
	}
	create := fmt.Sprintf(createService, "shop_db", database) + databaseService + "\n"
	scripts := map[string]string{}
	for i := range VolumeServices {
		service, node := fmt.Sprint("app", i), nodes[i%len(nodes)].Name
		create += fmt.Sprintf(createService, service, node)
		for j := range volumesPerService {
			volume := service
			if j > 0 {
				volume = fmt.Sprint(service, "_", j)
			}
			scripts[node] += fmt.Sprintf(fillVolume, volume, 3_000_000/volumesPerService) + "\n"
			create += fmt.Sprintf("--mount src=%s,dst=/%[1]s ", volume)
		}
		create += idleService + "\n"
	}
	for node, script := range scripts {
		if _, err := st.exec(ctx, node, "set -e\n"+script+importIdleImage); err != nil {
			return err
		}
	}
	if _, err := st.exec(ctx, manager, "set -e\n"+create); err != nil {
		return err
	}
	const fill = "docker exec $(docker ps -qf name=shop_db) pgbench -iq"
	if err := st.waitScript(ctx, database, "PostgreSQL to answer", fill); err != nil {
		return err
	}
	return l.WaitServices(ctx, manager)
}
