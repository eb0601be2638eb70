package lab

import (
	"context"
	_ "embed" // the script
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

//go:embed sample/panel.sh
var panelScript string

// panelWorkerScript starts a container that only the swarm's network connects with the proxy.
const panelWorkerScript = `docker run -d --name notes --restart always --network dokploy-network --stop-signal KILL -v notes:/notes localhost/notes:1 \
	sh -c '[ -e /notes/index.html ] || mktemp -u >/notes/index.html; exec httpd -f -p 80 -h /notes'`

// PanelRows is how many rows the wiki of DeployPanel begins with.
const PanelRows = 1000

// PanelPassword returns the password of the wiki's database.
func (l *Lab) PanelPassword() string { return "wiki-password-of-" + l.Name() }

// DeployPanel replaces the services that Up made by a server as Dokploy lays it out. The last node gets the container
// notes, and the first all else. It waits until all sites answer through the proxy.
func (l *Lab) DeployPanel(ctx context.Context, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	if err := st.clearForSample(ctx); err != nil {
		return err
	}
	images, err := sampleImages(ctx, serial(progress))
	if err != nil {
		return err
	}
	front, last := st.samplePlaces().front.Name, st.samplePlaces().media.Name
	for _, i := range []struct{ node, file, reference string }{
		{front, "box.tar", "localhost/box:1"}, {front, "proxy.tar", "localhost/proxy:1"}, {front, "app.tar", "localhost/wiki-app:1"},
		{front, "db.tar", "localhost/wiki-db:15"}, {last, "box.tar", "localhost/notes:1"},
	} {
		if err := st.engine(i.node).importAs(ctx, filepath.Join(images, i.file), i.reference); err != nil {
			return err
		}
	}
	if _, err := st.exec(ctx, front, "PASSWORD="+l.PanelPassword()+"\n"+panelScript); err != nil {
		return err
	}
	if _, err := st.exec(ctx, last, panelWorkerScript); err != nil {
		return err
	}
	_, err = l.WaitPanel(ctx, front, PanelRows)
	return err
}

// WaitPanel waits until all sites answer through a node's proxy, the wiki with so many rows. It returns the page of
// notes, which differs from one empty volume to the next.
func (l *Lab) WaitPanel(ctx context.Context, node string, rows int) (notes string, err error) {
	want := fmt.Sprintf("the panel\nrows in PostgreSQL: %d\nuploads: 1\nmedia files: 3\n", rows)
	var pages string
	err = WaitFor(ctx, time.Minute, "the sites to answer through the proxy of "+node, func() (bool, error) {
		panel, _ := l.get(ctx, node, TraefikPort, "/panel/")
		wiki, _ := l.get(ctx, node, TraefikPort, "/wiki/")
		notes, _ = l.get(ctx, node, TraefikPort, "/notes/")
		pages = panel + wiki
		return pages == want && strings.HasPrefix(notes, "/tmp/"), nil
	})
	if err != nil {
		return "", fmt.Errorf("%w; they answer %q and %q", err, pages, notes)
	}
	return notes, nil
}
