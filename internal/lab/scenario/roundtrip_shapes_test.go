//go:build lab

package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/requeen/requeen/internal/lab"
)

// form is the way in which an application is deployed.
type form int

const (
	asProject form = iota
	asStack
	asServices // each part is an application of its own
)

// panelLayout is the way in which a panel, or a person, deploys. %s is the application's name.
type panelLayout struct {
	form           form
	folder, code   string // code is the Compose file's directory, below folder
	proxy, network string // without a network the proxy joins the application's own
	record         string // the file in which the panel lists its applications
	route          string
}

const (
	dokployRecord   = "/var/lib/docker/volumes/dokploy-postgres/_data/record"
	portainerRecord = "/var/lib/docker/volumes/portainer/_data/record"
)

var (
	dokployIsolated = panelLayout{asProject, "/etc/dokploy/compose/%s", "code", "dokploy-traefik", "", dokployRecord, ""}
	dokployProject  = panelLayout{asProject, "/etc/dokploy/compose/%s", "code", "dokploy-traefik", "dokploy-network", dokployRecord, ""}
	dokployService  = panelLayout{asServices, "/etc/dokploy/applications/%s", "", "dokploy-traefik", "dokploy-network", dokployRecord, "/etc/dokploy/traefik/dynamic/%s.yml"}
	capRoverService = panelLayout{asServices, "/opt/%s", "", "captain-nginx", "captain-overlay-network", "/captain/data/config-captain.json", ""}
	portainerStack  = panelLayout{asStack, "/srv/%s", "", "proxy", "public", portainerRecord, ""}
	plainProject    = panelLayout{asProject, "/srv/%s", ".", "proxy", "", "", ""} // a file manager mounts /srv
)

// drawnApplication has parts, of which the first answers to the proxy.
type drawnApplication struct {
	panelLayout
	name   string
	shapes []string
	parts  []*part
	// script makes its one part, in place of a layout's commands.
	script     string
	isOnWorker bool
}

// part is a service of a Compose file.
type part struct {
	name, start string // start is a shell's command
	isOneShot   bool

	Image       string               `json:"image"`
	Command     []string             `json:"command"`
	Hostname    string               `json:"hostname,omitempty"`
	StopSignal  string               `json:"stop_signal"`
	Restart     string               `json:"restart,omitempty"`
	Environment []string             `json:"environment,omitempty"`
	Labels      []string             `json:"labels"`
	DNS         []string             `json:"dns,omitempty"`
	Volumes     []string             `json:"volumes,omitempty"`
	Secrets     []string             `json:"secrets,omitempty"`
	Networks    []string             `json:"networks,omitempty"`
	NetworkMode string               `json:"network_mode,omitempty"`
	Ports       []string             `json:"ports,omitempty"`
	CapAdd      []string             `json:"cap_add,omitempty"`
	Ulimits     map[string]int       `json:"ulimits,omitempty"`
	ShmSize     string               `json:"shm_size,omitempty"`
	Sysctls     []string             `json:"sysctls,omitempty"`
	Tmpfs       []string             `json:"tmpfs,omitempty"`
	Devices     []string             `json:"devices,omitempty"`
	SecurityOpt []string             `json:"security_opt,omitempty"`
	Healthcheck map[string]string    `json:"healthcheck,omitempty"`
	DependsOn   map[string]condition `json:"depends_on,omitempty"`
	Deploy      map[string]string    `json:"deploy,omitempty"`
}

type condition struct {
	Condition string `json:"condition"`
}

const sleepForever = "exec sleep 9999999"

// part returns the part with a role, and adds it first if the application lacks it.
func (a *drawnApplication) part(role string) *part {
	name := a.name + "-" + role
	if role == "web" {
		name = a.name
	}
	if at := slices.IndexFunc(a.parts, func(p *part) bool { return p.name == name }); at >= 0 {
		return a.parts[at]
	}
	p := &part{name: name, start: sleepForever, Image: lab.BoxImage, StopSignal: "SIGKILL", DependsOn: map[string]condition{}}
	a.parts = append(a.parts, p)
	return p
}

func (a *drawnApplication) web() *part  { return a.part("web") }
func (a *drawnApplication) dir() string { return fmt.Sprintf(a.folder, a.name) }

func (p *part) mounts(volume string) *part {
	if !slices.Contains(p.Volumes, volume) {
		p.Volumes = append(p.Volumes, volume)
	}
	return p
}

func (p *part) checksHealth(interval, startPeriod string) *part {
	p.Healthcheck = map[string]string{"test": "test -e /www/index.html", "interval": interval, "start_period": startPeriod}
	return p
}

// database adds a real server from the lab's images, which the first part names in a variable.
func (a *drawnApplication) database(role, image, start string, environment ...string) *part {
	p := a.part(role)
	p.Image, p.StopSignal, p.Environment = "localhost/"+image+":1", "SIGTERM", environment
	p.start = "mkdir -p /run/secrets; printf sesame >/run/secrets/password; " + start
	a.web().Environment = append(a.web().Environment, fmt.Sprintf("%s_URL=%s://%s/0", role, image, p.name))
	return p
}

func (a *drawnApplication) hasWorkers(parts int) {
	for len(a.parts) < parts {
		a.part(fmt.Sprint("worker", len(a.parts)))
	}
}

type shapeLimit int

const (
	anyForm      shapeLimit = iota
	projectsOnly            // Swarm lacks the setting
	neverDrilled            // the same, and no sandbox starts it
)

// applicationShape is a trait of the templates of Dokploy, CapRover, Coolify and Portainer.
type applicationShape struct {
	name      string
	templates int // of catalogueSize; counted by patterns, and partly model-labelled
	limit     shapeLimit
	add       func(a *drawnApplication)
}

const catalogueSize = 1254

const redisServer = "exec redis-server --dir /data --requirepass sesame"

// applicationShapes lacks "single-service" and "swarm", which follow from the layouts. The test writes files into
// every mount below /files.
var applicationShapes = []applicationShape{
	{"writable-mount", 1132, anyForm, func(a *drawnApplication) { a.web().mounts("data:/files/data") }},
	{"depends-on", 521, projectsOnly, func(a *drawnApplication) { a.web().DependsOn[a.part("api").name] = condition{"service_started"} }},
	{"healthcheck", 508, anyForm, func(a *drawnApplication) { a.web().checksHealth("30s", "30s") }},
	{"database-and-other-data", 370, anyForm, func(a *drawnApplication) {
		a.web().mounts("data:/files/data")
		a.database("db", "postgres", "exec /start", "POSTGRES_USER=shop", "POSTGRES_PASSWORD_FILE=/run/secrets/password").mounts("db:/var/lib/postgresql")
	}},
	{"depends-healthy", 262, projectsOnly, func(a *drawnApplication) {
		a.web().DependsOn[a.part("api").checksHealth("30s", "30s").name] = condition{"service_healthy"}
	}},
	{"sqlite", 229, anyForm, func(a *drawnApplication) {
		a.database("lite", "sqlite", "exec /start").mounts(a.dir() + "/files/lite:/data").StopSignal = "SIGKILL"
	}},
	{"bind-in-panel-dir", 86, anyForm, func(a *drawnApplication) { a.web().mounts(a.dir() + "/files/uploads:/files/uploads") }},
	{"file-bind", 76, anyForm, func(a *drawnApplication) { a.web().mounts(a.dir() + "/files/app.conf:/etc/app.conf:ro") }},
	{"shared-volume", 73, anyForm, func(a *drawnApplication) {
		a.web().mounts("data:/files/data")
		a.part("worker").mounts("data:/shared")
	}},
	{"docker.sock", 71, anyForm, func(a *drawnApplication) { a.web().mounts("/var/run/docker.sock:/var/run/docker.sock") }},
	{"worker-service", 64, anyForm, func(a *drawnApplication) { a.part("worker") }},
	{"build", 59, anyForm, func(a *drawnApplication) { a.web().Image = "localhost/" + a.name + ":latest" }},
	{"other-store-with-healthcheck", 50, anyForm, func(a *drawnApplication) {
		a.part("store").mounts("store:/files/store").checksHealth("30s", "30s").start = "mkdir -p /files/store/.minio.sys; touch /files/store/.minio.sys/format.json; " + sleepForever
	}},
	{"redis-requirepass", 45, anyForm, func(a *drawnApplication) { a.database("keys", "redis", redisServer).mounts("keys:/data") }},
	{"one-shot", 42, projectsOnly, func(a *drawnApplication) { a.migration() }},
	{"start-period-60s+", 35, anyForm, func(a *drawnApplication) { a.web().checksHealth("30s", "90s") }},
	{"cache-without-mount", 35, anyForm, func(a *drawnApplication) { a.database("cache", "redis", redisServer) }},
	{"depends-completed", 25, projectsOnly, func(a *drawnApplication) {
		a.web().DependsOn[a.migration().name] = condition{"service_completed_successfully"}
	}},
	{"udp-port", 23, projectsOnly, func(a *drawnApplication) { a.web().Ports = []string{fmt.Sprintf("%d:53/udp", 5000+int(a.name[0]))} }},
	{"cap_add", 23, neverDrilled, func(a *drawnApplication) { a.web().CapAdd = []string{"NET_ADMIN"} }},
	{"redis-appendonly", 21, anyForm, func(a *drawnApplication) {
		a.database("list", "redis", redisServer+" --appendonly yes").mounts("list:/data")
	}},
	{"localtime", 20, anyForm, func(a *drawnApplication) { a.web().mounts("/etc/localtime:/etc/localtime:ro") }},
	{"ulimits", 17, projectsOnly, func(a *drawnApplication) { a.web().Ulimits = map[string]int{"nofile": 1000} }},
	{"db-address-without-db", 15, anyForm, func(a *drawnApplication) { a.web().Environment = append(a.web().Environment, "PGHOST=db.invalid") }},
	// Debian has no MySQL 5. Like that one, a MariaDB with an unknown password can only be copied in a pause.
	{"mysql-5", 14, anyForm, func(a *drawnApplication) {
		a.database("sql", "mariadb", "sed -i 's/^exec/exec env -u MARIADB_ROOT_PASSWORD_FILE/' /start; MARIADB_ROOT_PASSWORD_FILE=/run/secrets/password exec /start").mounts("sql:/var/lib/mysql")
	}},
	{"interval-60s+", 14, anyForm, func(a *drawnApplication) { a.part("worker").checksHealth("60s", "30s") }},
	{"shm_size", 12, projectsOnly, func(a *drawnApplication) { a.web().ShmSize = "128m" }},
	{"host-network", 12, neverDrilled, func(a *drawnApplication) { a.part("agent").NetworkMode = "host" }},
	// The broker files its data under its hostname, as RabbitMQ does.
	{"rabbitmq", 10, anyForm, func(a *drawnApplication) {
		p := a.part("broker").mounts("broker:/var/lib/rabbitmq")
		p.start = `d=/var/lib/rabbitmq/mnesia/rabbit@$(hostname); mkdir -p $d; [ -e $d/queue ] || mktemp -u >$d/queue; ` + sleepForever
		if a.form == asStack {
			p.Hostname = "{{.Node.Hostname}}"
		}
	}},
	{"devices", 8, neverDrilled, func(a *drawnApplication) { a.web().Devices = []string{"/dev/zero:/dev/card"} }},
	{"sysctls", 4, projectsOnly, func(a *drawnApplication) { a.web().Sysctls = []string{"net.core.somaxconn=999"} }},
	{"unconfined", 3, projectsOnly, func(a *drawnApplication) { a.web().SecurityOpt = []string{"seccomp=unconfined"} }},
	{"anonymous-volume", 3, projectsOnly, func(a *drawnApplication) { a.web().mounts("/files/unnamed") }},
	{"tmpfs", 2, projectsOnly, func(a *drawnApplication) { a.web().Tmpfs = []string{"/scratch"} }},
	{"services-5+", 88, anyForm, func(a *drawnApplication) { a.hasWorkers(5) }},
	{"services-10+", 22, projectsOnly, func(a *drawnApplication) { a.hasWorkers(10) }},
}

// migration leaves a new file each time it runs.
func (a *drawnApplication) migration() *part {
	a.web().mounts("data:/files/data")
	p := a.part("migration").mounts("data:/data")
	p.start, p.isOneShot = "mktemp -p /data", true
	return p
}

// drawApplications returns an application for each layout, and two single services that no episode names. Each shape
// of at least 1 % of the catalogue occurs. The first application can be drilled.
func drawApplications(seed int) (subjects, bystanders []*drawnApplication) {
	binds := func(more ...string) []string { return append(more, "bind-in-panel-dir", "file-bind") }
	subjects = []*drawnApplication{
		{panelLayout: dokployIsolated, name: "alder", shapes: binds("writable-mount", "rabbitmq", "sqlite")},
		{panelLayout: dokployProject, name: "birch"},
		{panelLayout: dokployService, name: "cedar", shapes: binds("build")},
		{panelLayout: capRoverService, name: "dogwood", shapes: []string{"rabbitmq"}},
		{panelLayout: portainerStack, name: "elder", shapes: []string{"rabbitmq"}},
		{panelLayout: plainProject, name: "ginkgo", shapes: binds()},
	}
	bystanders = []*drawnApplication{{panelLayout: dokployProject, name: "hazel", shapes: binds()}, {panelLayout: plainProject, name: "juniper", shapes: binds("writable-mount")}}
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	for _, shape := range applicationShapes {
		able := slices.DeleteFunc(slices.Clone(subjects), func(a *drawnApplication) bool {
			return shape.limit != anyForm && a.form != asProject || shape.limit == neverDrilled && a == subjects[0]
		})
		isMissing := true
		for _, a := range able {
			if random.IntN(catalogueSize) < shape.templates {
				a.shapes = append(a.shapes, shape.name)
			}
			isMissing = isMissing && !slices.Contains(a.shapes, shape.name)
		}
		if isCommon := shape.templates*100 >= catalogueSize; isMissing && (isCommon || random.IntN(2) == 0) {
			a := able[random.IntN(len(able))]
			a.shapes = append(a.shapes, shape.name)
		}
	}
	for _, a := range slices.Concat(subjects, bystanders) {
		a.addShapes()
	}
	return subjects, bystanders
}

func (a *drawnApplication) addShapes() {
	a.web()
	for _, shape := range applicationShapes {
		if slices.Contains(a.shapes, shape.name) {
			shape.add(a)
		}
	}
}

func (a *drawnApplication) canBeDrilled() bool {
	return !slices.ContainsFunc(applicationShapes, func(s applicationShape) bool { return s.limit == neverDrilled && slices.Contains(a.shapes, s.name) })
}
