package lab

import (
	"cmp"
	"context"
	_ "embed" // the script
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

//go:embed sample/server_images.sh
var serverImagesScript string

const (
	// ServerNode is the node that runs the ordinary server.
	ServerNode = "m1"

	serverApplications = 20
	serverFirstPort    = 8101
	serverNetwork      = "server"
	serverSecret       = "server_password"
)

// Server is an ordinary server: 20 stacks on one node, five of them with a database. Each has an image of its own,
// on one of two bases. The zero value of a field stands for its default.
type Server struct {
	Sources int   // volumes and directories, besides those of the databases; default 60
	Bytes   int64 // of the files in all of them; default 400 MB
	Rows    int   // in each database; default 50,000
}

func (o Server) withDefaults() Server {
	return Server{Sources: cmp.Or(o.Sources, 60), Bytes: cmp.Or(o.Bytes, 400_000_000), Rows: cmp.Or(o.Rows, 50_000)}
}

// Application is one stack of the server. Its service web answers on a port with what it reads from its data.
type Application struct {
	Name     string
	Image    string
	Port     int
	Database string // postgres, mariadb, redis or none; its service and its volume are NAME_db
	Rows     int
	Sources  []Source
}

// Source is a volume or a directory of an application.
type Source struct {
	Name   string
	Volume string // empty for a directory
	Path   string // on the node
	Files  int
}

// serverDatabases are those of the first applications.
var serverDatabases = []string{"postgres", "postgres", "postgres", "mariadb", "redis"}

// databaseMounts are the places of the databases' volumes in their containers.
var databaseMounts = map[string]string{"postgres": "/var/lib/postgresql", "mariadb": "/var/lib/mysql", "redis": "/data"}

// sourceKinds are what each application has, again and again, with their shares of the bytes in percent.
var sourceKinds = []struct {
	name     string
	isVolume bool
	share    int64
}{{"uploads", true, 75}, {"state", true, 20}, {"config", false, 5}}

// Applications returns the server's applications.
func (o Server) Applications() []Application {
	o = o.withDefaults()
	list := make([]Application, serverApplications)
	for i := range list {
		name := fmt.Sprintf("app%02d", i+1)
		list[i] = Application{Name: name, Image: "localhost/" + name + ":1", Port: serverFirstPort + i}
		if i < len(serverDatabases) {
			list[i].Database, list[i].Rows = serverDatabases[i], o.Rows
		}
	}
	for i := range o.Sources {
		a := &list[i%len(list)]
		kind := sourceKinds[len(a.Sources)%len(sourceKinds)]
		bytes := o.Bytes * int64(len(sourceKinds)) * kind.share / 100 / int64(o.Sources)
		s := Source{Name: fmt.Sprint(kind.name, len(a.Sources)/len(sourceKinds)+1), Files: max(1, int(bytes/meanFileSize))}
		s.Path = "/srv/" + a.Name + "/" + s.Name
		if kind.isVolume {
			s.Volume = a.Name + "_" + s.Name
			s.Path = "/var/lib/docker/volumes/" + s.Volume + "/_data"
		}
		a.Sources = append(a.Sources, s)
	}
	return list
}

// DeployServer replaces the services that Up made by the ordinary server, and waits until all applications answer.
// A second call adds what is missing, so it can raise the number of sources.
func (l *Lab) DeployServer(ctx context.Context, o Server, progress Progress) error {
	o, say := o.withDefaults(), serial(progress)
	st, err := loadState(l.dir)
	switch {
	case err != nil:
		return err
	case o.Sources < serverApplications || o.Bytes < 0 || o.Rows < 0:
		return fmt.Errorf("the server needs at least %d sources, and can't have a negative size", serverApplications)
	}
	if err := st.clearForSample(ctx); err != nil {
		return err
	}
	applications := o.Applications()
	say("making the images of 20 applications on " + ServerNode)
	if err := st.makeServerImages(ctx, applications, say); err != nil {
		return err
	}
	say(fmt.Sprintf("writing %d MB into %d volumes and directories", o.Bytes/1e6, o.Sources))
	if err := st.fillServer(applications); err != nil {
		return err
	}
	say("deploying the stacks")
	if _, err := st.exec(ctx, ServerNode, fmt.Sprintf(`set -e
docker network inspect %[1]s >/dev/null 2>&1 || docker network create -d overlay %[1]s
docker secret inspect %[2]s >/dev/null 2>&1 || printf '%[3]s' | docker secret create %[2]s -`, serverNetwork, serverSecret, Payload(st.Name, serverSecret))); err != nil {
		return err
	}
	for _, a := range applications {
		if err := st.deployStack(ctx, a.Name, a.stack()); err != nil {
			return err
		}
	}
	say("filling the databases")
	for _, a := range applications[:len(serverDatabases)] {
		if err := st.waitScript(ctx, ServerNode, "the rows of "+a.Name, a.rowsCommand("fill", a.Rows)); err != nil {
			return err
		}
	}
	return l.WaitServer(ctx, o)
}

// makeServerImages builds the images that the node lacks. The large base has PostgreSQL, the small one a shell.
func (s *state) makeServerImages(ctx context.Context, applications []Application, say Progress) error {
	const large, small = "localhost/base-large:1", "localhost/base-small:1"
	images, err := debianDatabaseImages(ctx, say)
	if err != nil {
		return err
	}
	engine := s.engine(ServerNode)
	if err := errors.Join(engine.importAs(ctx, filepath.Join(images, "postgres.tar"), large), engine.importAs(ctx, filepath.Join(images, "sqlite.tar"), small)); err != nil {
		return err
	}
	script := serverImagesScript
	for i, a := range applications {
		base, programs := large, ""
		if i >= len(applications)/2 {
			base = small
		}
		if a.Database != "" && a.Database != "postgres" {
			programs = "/var/lib/docker/lab-" + a.Database + ".tar"
			staged := s.nodeDir(ServerNode, "docker", filepath.Base(programs))
			if _, err := run(ctx, "cp", filepath.Join(images, a.Database+".tar"), staged); err != nil {
				return err
			}
			defer os.Remove(staged)
		}
		script += fmt.Sprintf("if ! docker image inspect %s >/dev/null 2>&1; then begin; %s; finish %s %[1]s %[4]s; fi\n", a.Image, cmp.Or(a.Database, ":"), base, programs)
	}
	_, err = s.exec(ctx, ServerNode, script)
	return err
}

// stack returns the application's stack file. Virtual addresses need IPVS, which a lab's kernel may lack.
func (a Application) stack() string {
	var mounts, volumes []string
	for _, s := range a.Sources {
		from := s.Path
		if s.Volume != "" {
			from, volumes = s.Name, append(volumes, s.Name+": {}")
		}
		mounts = append(mounts, fmt.Sprintf(`"%s:/srv/%s"`, from, s.Name))
	}
	text := fmt.Sprintf(`version: "3.8"
networks: {default: {external: true, name: %s}}
secrets: {password: {external: true, name: %s}}
services:
  web:
    image: %s
    command: httpd -f -p %d -h /www
    stop_signal: SIGKILL
    volumes: [%s]
    ports: [{target: %[4]d, published: %[4]d, mode: host}]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: ["${FRONT_PLACE}"]}}
`, serverNetwork, serverSecret, a.Image, a.Port, strings.Join(mounts, ", "))
	if a.Database != "" {
		volumes = append(volumes, "db: {}")
		text += fmt.Sprintf(`    environment: {DATABASE: %s_db}
    secrets: [password]
  db:
    image: %s
    command: /start
    user: "999:999"
    environment: {%s: /run/secrets/password}
    secrets: [password]
    volumes: ["db:%s"]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: ["${FRONT_PLACE}"]}}
`, a.Name, a.Image, passwordVariables[a.Database], databaseMounts[a.Database])
	}
	return text + "volumes: {" + strings.Join(volumes, ", ") + "}\n"
}

// passwordVariables name the file with a database's password, as its usual image does.
var passwordVariables = map[string]string{"postgres": "POSTGRES_PASSWORD_FILE", "mariadb": "MARIADB_ROOT_PASSWORD_FILE", "redis": "REDIS_PASSWORD_FILE"}

// Container returns the shell's words for the container of one of the application's services: web or db.
func (a Application) Container(service string) string {
	return fmt.Sprintf("$(docker ps -q --filter label=com.docker.swarm.service.name=%s_%s)", a.Name, service)
}

func (a Application) rowsCommand(verb string, number int) string {
	return fmt.Sprintf("docker exec %s /rows %s %d", a.Container("web"), verb, number)
}
