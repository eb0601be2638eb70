package lab

import (
	"context"
	_ "embed" // the script
	"fmt"
	"path/filepath"
	"strings"
)

//go:embed sample/postgresql_images_conda.sh
var condaPostgreSQLScript string

// ImportPostgreSQL removes the lab's services, and gives a node images of PostgreSQL with pgbench and amcheck: Debian's
// as localhost/postgres15:1, and likewise some major versions from conda-forge. Those need micromamba.
func (l *Lab) ImportPostgreSQL(ctx context.Context, node string, progress Progress, condaVersions ...string) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	if err := st.clearForSample(ctx); err != nil {
		return err
	}
	images, err := debianDatabaseImages(ctx, progress)
	if err != nil {
		return err
	}
	err = st.engine(node).importAs(ctx, filepath.Join(images, "postgres.tar"), "localhost/postgres15:1")
	if err != nil || len(condaVersions) == 0 {
		return err
	}
	conda, err := InstallPostgreSQL(ctx, condaVersions...)
	if err != nil {
		return err
	}
	variables := fmt.Sprintf("conda=%s versions='%s'\n", conda, strings.Join(condaVersions, " "))
	if images, err = builtImages(ctx, variables+condaPostgreSQLScript, "tzdata", serial(progress)); err != nil {
		return err
	}
	return st.importImages(ctx, images, node)
}

// InstallPostgreSQL installs major versions of PostgreSQL from conda-forge, and returns the directory that has a
// directory postgresVERSION for each. It needs micromamba.
func InstallPostgreSQL(ctx context.Context, versions ...string) (string, error) {
	packages := map[string]string{}
	for _, version := range versions {
		packages["postgres"+version] = "postgresql=" + version
	}
	return condaPrograms(ctx, packages)
}
