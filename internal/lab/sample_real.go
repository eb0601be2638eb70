package lab

import (
	"context"
	_ "embed" // the script
	"maps"
	"path/filepath"
)

//go:embed sample/real_images.sh
var realImagesScript string

// ImportRealPrograms removes the lab's services, and imports images of real programs on a node, as localhost/NAME:1.
// It needs micromamba.
func (l *Lab) ImportRealPrograms(ctx context.Context, node string, progress Progress, names ...string) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	packages := map[string]string{"real": "gitea rabbitmq-server meilisearch prometheus etcd", "traefik": "traefik", "minio": "minio-server minio-client"}
	maps.Copy(packages, condaPackages)
	conda, err := condaPrograms(ctx, packages)
	if err != nil {
		return err
	}
	script := databaseToolsScript + "conda=" + conda + "\n" + condaImagesScript + realImagesScript
	images, err := builtImages(ctx, script, "postgresql-15 tzdata nginx amqp-tools git binutils", serial(progress))
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := st.engine(node).importAs(ctx, filepath.Join(images, name+".tar"), "localhost/"+name+":1"); err != nil {
			return err
		}
	}
	return st.clearForSample(ctx)
}
