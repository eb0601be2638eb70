package lab

import (
	"cmp"
	"context"
	_ "embed" // the stacks
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed sample/shop.yml
var shopStack string

//go:embed sample/blog.yml
var blogStack string

// The ports of the sample's pages, on its front node.
const (
	ShopPort    = 8080
	TraefikPort = 80
	BlogPort    = 8082
)

// The pages of the sample that are files in its data.
const (
	TraefikPage = "the routes of the shop\n"
	BlogPage    = "the first post\n"
)

const sampleTimeout = 5 * time.Minute

// Shop is how much data the sample application has. The zero value of a field stands for its default.
type Shop struct {
	Rows    int // in PostgreSQL; default 20,000
	Uploads int // files in a volume; default 200
	Media   int // files in a volume that is bound to /srv/media; default 20
}

func (o Shop) withDefaults() Shop {
	return Shop{Rows: cmp.Or(o.Rows, 20_000), Uploads: cmp.Or(o.Uploads, 200), Media: cmp.Or(o.Media, 20)}
}

// Page returns what the shop answers while it has all of its data.
func (o Shop) Page() string {
	o = o.withDefaults()
	return fmt.Sprintf("rows in PostgreSQL: %d\nuploads: %d\nmedia files: %d\n", o.Rows, o.Uploads, o.Media)
}

// samplePlaces are the nodes that the sample runs on. In a small lab one node has several parts.
type samplePlaces struct{ front, db, media Node }

func (s *state) samplePlaces() samplePlaces {
	nodes := s.swarmNodes()
	db := min(1, len(nodes)-1)
	if s.Workers > 0 {
		db = s.Managers
	}
	return samplePlaces{front: nodes[0], db: nodes[db], media: nodes[len(nodes)-1]}
}

// constraintFor returns the loosest placement constraint that only this node fulfils.
func (s *state) constraintFor(n Node) string {
	if slices.ContainsFunc(s.swarmNodes(), func(other Node) bool { return other.Role == n.Role && other.Name != n.Name }) {
		return "node.hostname==" + n.Name
	}
	return "node.role==" + n.Role
}

// DeployShop replaces the services that Up made by the stack shop, fills it with data, and waits until its page
// on m1 counts them. Each image is only on the node that runs it. The database's node also gets a container
// outside the swarm, with the volume notes. A second call deploys what is missing.
func (l *Lab) DeployShop(ctx context.Context, o Shop, progress Progress) error {
	o, say := o.withDefaults(), serial(progress)
	st, err := loadState(l.dir)
	switch {
	case err != nil:
		return err
	case min(o.Rows, o.Uploads, o.Media) < 0:
		return fmt.Errorf("the sample can't have a negative number of rows or files")
	}
	if err := st.clearForSample(ctx); err != nil {
		return err
	}
	at := st.samplePlaces()
	images, err := sampleImages(ctx, say)
	if err != nil {
		return err
	}
	say("starting a private registry on " + registryNode + ", outside the swarm")
	if st, err = l.ensureRegistry(ctx, images); err != nil {
		return err
	}
	media, err := st.push(ctx, filepath.Join(images, "media.tar"), "shop-media:1")
	if err != nil {
		return err
	}
	if err := st.prepareShop(ctx, images, o); err != nil {
		return err
	}
	say(fmt.Sprintf("deploying the stack shop: its page on %s, PostgreSQL on %s", at.front.Name, at.db.Name))
	if err := st.deployStack(ctx, "shop", shopStack, "MEDIA_IMAGE="+media); err != nil {
		return err
	}
	if err := st.fillShop(ctx, o); err != nil {
		return err
	}
	if err := l.WaitPage(ctx, at.front.Name, TraefikPort, TraefikPage); err != nil {
		return err
	}
	return l.WaitPage(ctx, at.front.Name, ShopPort, o.Page())
}

// clearForSample removes the services that Up made, if the lab can run a sample.
func (s *state) clearForSample(ctx context.Context) error {
	switch {
	case s.Phase != phaseReady:
		return fmt.Errorf("lab %s is not complete; finish it first: requeen lab up -name %s", s.Name, s.Name)
	case s.DrainManagers:
		return fmt.Errorf("the managers of lab %s take no tasks, and the sample runs on m1; make a lab without -drain-managers", s.Name)
	}
	_, err := s.exec(ctx, s.samplePlaces().front.Name, "docker service ls -q --filter label=made-by=requeen-lab | xargs -r docker service rm")
	return err
}

// makeFiles is a script that fills a directory with numbered files.
func makeFiles(dir string, count int) string {
	return fmt.Sprintf("mkdir -p %s && cd %[1]s && seq %d | split -l 1 -d -a 7 - file-\n", dir, count)
}

// prepareShop puts on the nodes what the stack expects there: images, files, the secret and the login.
func (s *state) prepareShop(ctx context.Context, images string, o Shop) error {
	at := s.samplePlaces()
	for _, i := range []struct{ node, file, reference string }{
		{at.front.Name, "app.tar", "localhost/shop-app:1"},
		{at.front.Name, "box.tar", "localhost/box:1"},
		{at.db.Name, "db.tar", "localhost/shop-db:15"},
		{at.db.Name, "box.tar", "localhost/notes:1"},
	} {
		if err := s.engine(i.node).importAs(ctx, filepath.Join(images, i.file), i.reference); err != nil {
			return err
		}
	}
	for _, step := range []struct{ node, script string }{
		{at.front.Name, fmt.Sprintf(`mkdir -p /etc/traefik && cd /etc/traefik
printf '%s' >index.html
(umask 077; echo '{"certificates": []}' >acme.json)
docker secret inspect shop_password >/dev/null 2>&1 || printf '%s' | docker secret create shop_password -`, TraefikPage, Payload(s.Name, "shop_password"))},
		{at.media.Name, makeFiles("/srv/media", o.Media)},
		{at.db.Name, `docker container inspect notes >/dev/null 2>&1 || docker run -d --name notes --restart always --stop-signal KILL --network none \
	-v notes:/notes localhost/notes:1 sh -c 'echo a note >/notes/first; exec sleep 9999999'`},
	} {
		if _, err := s.exec(ctx, step.node, "set -e\n"+step.script); err != nil {
			return err
		}
	}
	return s.login(ctx, at.front.Name)
}

// deployStack deploys a stack file, whose variables are the sample's places and env.
func (s *state) deployStack(ctx context.Context, name, stack string, env ...string) error {
	at := s.samplePlaces()
	env = append(env, "FRONT_PLACE="+s.constraintFor(at.front), "DB_PLACE=node.hostname=="+at.db.Name, "MEDIA_PLACE="+s.constraintFor(at.media))
	_, err := s.exec(ctx, at.front.Name, fmt.Sprintf("%s docker stack deploy --resolve-image never --with-registry-auth -c - %s <<'END'\n%sEND\n",
		strings.Join(env, " "), name, stack))
	return err
}

// fillShop writes the uploads and the rows, once their services run.
func (s *state) fillShop(ctx context.Context, o Shop) error {
	at := s.samplePlaces()
	if err := s.fillVolume(ctx, at.front.Name, "shop_uploads", makeFiles(".", o.Uploads)); err != nil {
		return err
	}
	const psql = "docker exec $(docker ps -q --filter label=com.docker.swarm.service.name=shop_db) psql -v ON_ERROR_STOP=1 -q"
	if err := s.waitScript(ctx, at.db.Name, "PostgreSQL to answer", psql+" -c 'select 1'"); err != nil {
		return err
	}
	// After the last two commands the server writes nothing until a row changes.
	_, err := s.exec(ctx, at.db.Name, psql+fmt.Sprintf(` -c "create table if not exists orders as
select id, md5(id::text) as customer, repeat('item ' || id || ' ', 10) as items from generate_series(1, %d) id" -c 'vacuum freeze analyze orders' -c checkpoint`, o.Rows))
	return err
}

// fillVolume runs a script in a volume, once a task has made it.
func (s *state) fillVolume(ctx context.Context, node, volume, script string) error {
	dir := "/var/lib/docker/volumes/" + volume + "/_data"
	if err := s.waitScript(ctx, node, "the volume "+volume, "test -d "+dir); err != nil {
		return err
	}
	_, err := s.exec(ctx, node, "cd "+dir+" && "+script)
	return err
}

// waitScript waits until a script succeeds on a node. Its error lists the swarm's tasks.
func (s *state) waitScript(ctx context.Context, node, what, script string) error {
	var last error
	err := WaitFor(ctx, sampleTimeout, what, func() (bool, error) {
		_, last = s.exec(ctx, node, script)
		return last == nil, nil
	})
	if err != nil {
		tasks, _ := s.exec(ctx, s.samplePlaces().front.Name, "docker service ps --no-trunc $(docker service ls -q)")
		return fmt.Errorf("%w (last: %w)\n%s", err, last, tasks)
	}
	return nil
}

// DeployBlog deploys a second stack with a volume of its own beside the shop, and waits for its page on m1.
func (l *Lab) DeployBlog(ctx context.Context) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	front := st.samplePlaces().front.Name
	if err := st.deployStack(ctx, "blog", blogStack); err != nil {
		return err
	}
	if err := st.fillVolume(ctx, front, "blog_posts", fmt.Sprintf("printf '%s' >index.html", BlogPage)); err != nil {
		return err
	}
	return l.WaitPage(ctx, front, BlogPort, BlogPage)
}

// Page returns what a port of a node answers to a request from this machine.
func (l *Lab) Page(ctx context.Context, node string, port int) (string, error) {
	return l.get(ctx, node, port, "/")
}

func (l *Lab) get(ctx context.Context, node string, port int, path string) (string, error) {
	n, err := l.Node(node)
	if err != nil {
		return "", err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(n.Address, strconv.Itoa(port))+path, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	return string(page), err
}

// WaitPage waits until a port of a node answers with exactly this page.
func (l *Lab) WaitPage(ctx context.Context, node string, port int, want string) error {
	var page string
	var last error
	err := WaitFor(ctx, sampleTimeout, fmt.Sprintf("port %d of %s to answer %q", port, node, want), func() (bool, error) {
		page, last = l.Page(ctx, node, port)
		return last == nil && page == want, nil
	})
	switch {
	case err == nil:
		return nil
	case last != nil:
		return fmt.Errorf("%w (last: %w)", err, last)
	}
	return fmt.Errorf("%w; it answers %q", err, page)
}
