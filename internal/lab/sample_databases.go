package lab

import (
	"context"
	_ "embed" // the images and the stack
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

var (
	//go:embed sample/database_tools.sh
	databaseToolsScript string
	//go:embed sample/database_images_conda.sh
	condaImagesScript string
	//go:embed sample/databases_conda.yml
	condaStack string
	//go:embed sample/database_images.sh
	databaseImagesScript string
	//go:embed sample/databases.yml
	databasesStack string
	//go:embed sample/database_images_usual.sh
	usualImagesScript string
	//go:embed sample/databases_usual.yml
	usualStack string
	//go:embed sample/store_images.sh
	storeImagesScript string
	//go:embed sample/member_images.sh
	memberImagesScript string
	//go:embed sample/member_images_conda.sh
	condaMemberImagesScript string
	//go:embed sample/member_images_galera.sh
	galeraImageScript string
)

// DatabasesSecret is the name of the secret with the databases' password.
const DatabasesSecret = "databases_password"

// DeployDatabases replaces the lab's services by the stack data: PostgreSQL, MariaDB, SQLite, and Redis with
// and without an append-only file. It returns the node that runs them, and does not wait for them.
func (l *Lab) DeployDatabases(ctx context.Context, progress Progress) (node string, err error) {
	st, err := loadState(l.dir)
	if err != nil {
		return "", err
	}
	images, err := debianDatabaseImages(ctx, progress)
	if err != nil {
		return "", err
	}
	at := st.samplePlaces()
	if err := st.importImages(ctx, images, at.db.Name); err != nil {
		return "", err
	}
	script := fmt.Sprintf("docker service ls -q | xargs -r docker service rm && printf '%s' | docker secret create %s -", Payload(st.Name, DatabasesSecret), DatabasesSecret)
	if _, err := st.exec(ctx, at.front.Name, script); err != nil {
		return "", err
	}
	return at.db.Name, st.deployStack(ctx, "data", databasesStack)
}

// ImportDatabaseImages gives a node the images of DeployDatabases, so that their tasks can move there.
func (l *Lab) ImportDatabaseImages(ctx context.Context, node string) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	images, err := debianDatabaseImages(ctx, func(string) {})
	if err != nil {
		return err
	}
	return st.importImages(ctx, images, node)
}

func debianDatabaseImages(ctx context.Context, progress Progress) (string, error) {
	return builtImages(ctx, databaseToolsScript+databaseImagesScript, "postgresql-15 tzdata mariadb-server mariadb-backup redis-server sqlite3", serial(progress))
}

// ImportStores removes the lab's services, and gives a node images of Mosquitto, SQLite and a PostgreSQL that can be a standby.
func (l *Lab) ImportStores(ctx context.Context, node string, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, storeImagesScript, "postgresql-15 tzdata sqlite3 mosquitto mosquitto-clients", serial(progress))
	if err != nil {
		return err
	}
	return errors.Join(st.importImages(ctx, images, node), st.clearForSample(ctx))
}

// ImportMembers gives a node images of etcd and Redis, each with its client.
func (l *Lab) ImportMembers(ctx context.Context, node string, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, memberImagesScript, "etcd-server etcd-client redis-server", serial(progress))
	if err != nil {
		return err
	}
	return st.importImages(ctx, images, node)
}

// ImportGalera gives a node an image of MariaDB that can also be a member of a Galera cluster.
func (l *Lab) ImportGalera(ctx context.Context, node string, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	const packages = "mariadb-server mariadb-backup galera-4 rsync iproute2 procps"
	images, err := builtImages(ctx, databaseToolsScript+galeraImageScript, packages, serial(progress))
	if err != nil {
		return err
	}
	return st.importImages(ctx, images, node)
}

// ImportReplicaSet gives a node an image of MongoDB, whose program /ask runs Python with a client. It needs micromamba.
func (l *Lab) ImportReplicaSet(ctx context.Context, node string, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	conda, err := condaPrograms(ctx, map[string]string{"mongodb": condaPackages["mongodb"]})
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, "conda="+conda+"\n"+condaMemberImagesScript, "tzdata", serial(progress))
	if err != nil {
		return err
	}
	return st.importImages(ctx, images, node)
}

// condaPackages are those of each database that Debian lacks.
var condaPackages = map[string]string{"mysql": "mysql-server=8.4 mysql-client=8.4", "mongodb": "mongodb pymongo", "valkey": "valkey-server"}

// DeployCondaDatabases adds MySQL, MongoDB and Valkey to the stack of DeployDatabases. Every node gets the images of
// all databases, so that their tasks can move. It needs micromamba.
func (l *Lab) DeployCondaDatabases(ctx context.Context, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	conda, err := condaPrograms(ctx, condaPackages)
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, databaseToolsScript+"conda="+conda+"\n"+condaImagesScript, "tzdata", serial(progress))
	if err != nil {
		return err
	}
	others, err := debianDatabaseImages(ctx, progress)
	if err != nil {
		return err
	}
	for _, n := range st.swarmNodes() {
		if err := errors.Join(st.importImages(ctx, images, n.Name), st.importImages(ctx, others, n.Name)); err != nil {
			return err
		}
	}
	return st.deployStack(ctx, "data", condaStack)
}

// DeployUsualDatabases replaces the lab's services by the stack data, with databases as panels and people set them up.
// Their images have the variables, volumes and entrypoints of the official ones. It needs micromamba, and a lab of one node.
func (l *Lab) DeployUsualDatabases(ctx context.Context, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	conda, err := condaPrograms(ctx, map[string]string{"valkey": condaPackages["valkey"]})
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, databaseToolsScript+"conda="+conda+"\n"+usualImagesScript, "tzdata", serial(progress))
	if err != nil {
		return err
	}
	others, err := debianDatabaseImages(ctx, progress)
	if err != nil {
		return err
	}
	node := st.samplePlaces().db.Name
	engine := st.engine(node)
	if err := errors.Join(
		engine.importAs(ctx, filepath.Join(images, "valkey.tar"), "localhost/usual/valkey:1",
			"ENV PATH=/bin", "VOLUME /data", "WORKDIR /data", `ENTRYPOINT ["docker-entrypoint.sh"]`, `CMD ["valkey-server"]`),
		engine.importAs(ctx, filepath.Join(others, "postgres.tar"), "localhost/usual/postgres:1",
			"ENV PGDATA=/var/lib/postgresql/15/docker", "VOLUME /var/lib/postgresql", "STOPSIGNAL SIGINT", `CMD ["/start"]`),
		engine.importAs(ctx, filepath.Join(others, "mariadb.tar"), "localhost/usual/mariadb:1", "VOLUME /var/lib/mysql", `CMD ["/start"]`),
		engine.importAs(ctx, filepath.Join(others, "sqlite.tar"), "localhost/usual/rabbitmq:1", "VOLUME /var/lib/rabbitmq", "STOPSIGNAL SIGKILL", `CMD ["sleep", "9999999"]`),
	); err != nil {
		return err
	}
	script := fmt.Sprintf("docker service ls -q | xargs -r docker service rm && printf '%s' | docker secret create %s -", Payload(st.Name, DatabasesSecret), DatabasesSecret)
	if _, err := st.exec(ctx, node, script); err != nil {
		return err
	}
	return st.deployStack(ctx, "data", usualStack)
}

// importImages gives a node each image of a directory, as localhost/NAME:1.
func (s *state) importImages(ctx context.Context, dir, node string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		if err := s.engine(node).importAs(ctx, filepath.Join(dir, file.Name()), "localhost/"+strings.TrimSuffix(file.Name(), ".tar")+":1"); err != nil {
			return err
		}
	}
	return nil
}
