package lab

import (
	"context"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

var (
	//go:embed sample/dokploy_images.sh
	dokployImagesScript string
	//go:embed sample/dokploy.sh
	dokployScript string
	//go:embed sample/caprover.sh
	capRoverScript string
)

// ComposeUp is a script for the manager that deploys the Compose project of DeployDokploy, as its panel does.
const ComposeUp = `docker exec -w /etc/dokploy/compose/wiki/code "$(docker ps -q --filter name=dokploy.1)" docker-compose up -d`

// SitePage is the page of the shop and of the wiki in the panels' layouts, while they have all of their data.
const SitePage = "rows in PostgreSQL: 1000\nuploads: 1\nmedia files: 3\n"

// DeployDokploy replaces the lab's services by all that a Dokploy server has, with the real Traefik and the real
// Compose. It needs a worker, and micromamba. The proxy serves /panel, /shop and /wiki, and /stopped once the service
// of that name has a replica.
func (l *Lab) DeployDokploy(ctx context.Context, progress Progress) error {
	conda, err := condaPrograms(ctx, map[string]string{"traefik": "traefik", "compose": "docker-compose"})
	if err != nil {
		return err
	}
	images, err := builtImages(ctx, "conda="+conda+"\n"+dokployImagesScript, "tzdata", serial(progress))
	if err != nil {
		return err
	}
	st, err := l.deployLayout(ctx, dokployScript, progress, images)
	if err != nil {
		return err
	}
	front := st.samplePlaces().front.Name
	if err := st.waitScript(ctx, front, "the panel to start", "docker ps -q --filter name=dokploy.1 | grep ."); err != nil {
		return err
	}
	_, err = st.exec(ctx, front, ComposeUp)
	return err
}

// DeployCapRover replaces the lab's services by a server as CapRover lays it out. It needs a worker. The proxy serves
// /panel and /shop.
func (l *Lab) DeployCapRover(ctx context.Context, progress Progress) error {
	_, err := l.deployLayout(ctx, capRoverScript, progress)
	return err
}

// deployLayout runs a layout's script on the manager, which has the sample's images and those of more directories.
// Then it fills the shop's database on the worker.
func (l *Lab) deployLayout(ctx context.Context, script string, progress Progress, moreImages ...string) (*state, error) {
	st, err := loadState(l.dir)
	if err != nil {
		return nil, err
	}
	if err := st.clearForSample(ctx); err != nil {
		return nil, err
	}
	images, err := sampleImages(ctx, serial(progress))
	if err != nil {
		return nil, err
	}
	front, worker := st.samplePlaces().front.Name, st.samplePlaces().db.Name
	err = st.engine(worker).importAs(ctx, filepath.Join(images, "db.tar"), "localhost/db:1")
	for _, dir := range append(moreImages, images) {
		err = errors.Join(err, st.importImages(ctx, dir, front))
	}
	if err != nil {
		return nil, err
	}
	if _, err := st.exec(ctx, front, fmt.Sprintf("PASSWORD=%s WORKER=%s\n%s", l.PanelPassword(), worker, script)); err != nil {
		return nil, err
	}
	return st, st.waitScript(ctx, worker, "the shop's database to take its rows",
		`docker exec "$(docker ps -q --filter name=db.1)" psql -c 'create table orders as select generate_series(1, 1000)'`)
}

// WaitSite waits until the proxy of a node answers a path with exactly this page.
func (l *Lab) WaitSite(ctx context.Context, node, path, want string) error {
	var page string
	var last error
	err := WaitFor(ctx, time.Minute, fmt.Sprintf("%s to answer %q through the proxy of %s", path, want, node), func() (bool, error) {
		page, last = l.get(ctx, node, TraefikPort, path)
		return page == want, nil
	})
	if err != nil {
		return errors.Join(fmt.Errorf("%w; it answers %q", err, page), last)
	}
	return nil
}
