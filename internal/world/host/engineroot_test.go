//go:build slow

package host

import (
	"fmt"
	"strings"
	"testing"
)

// shown is what systemctl show prints of a unit.
func shown(execStart string, more ...string) string {
	program, _, _ := strings.Cut(execStart, " ")
	return fmt.Sprintf("ExecStart={ path=%s ; argv[]=%s ; ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }\n%s",
		program, execStart, strings.Join(more, "\n"))
}

func optional(path, text string) environmentFile {
	return environmentFile{path: path, found: text != "", text: text}
}

// The commands of the distributions' own units.
const (
	dockerCom = "/usr/bin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock"
	debian    = "/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock $DOCKER_OPTS"
	flatcar   = "/usr/bin/dockerd --host=fd:// --containerd=/var/run/docker/libcontainerd/docker-containerd.sock $DOCKER_SELINUX $DOCKER_OPTS $DOCKER_CGROUPS $DOCKER_OPT_BIP $DOCKER_OPT_MTU $DOCKER_OPT_IPMASQ"
	amazon    = "/usr/bin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock $OPTIONS $DOCKER_STORAGE_OPTIONS $DOCKER_ADD_RUNTIMES"
	centOS    = "/usr/bin/dockerd-current --add-runtime docker-runc=/usr/libexec/docker/docker-runc-current --default-runtime=docker-runc --exec-opt native.cgroupdriver=systemd --userland-proxy-path=/usr/libexec/docker/docker-proxy-current --init-path=/usr/libexec/docker/docker-init-current --seccomp-profile=/etc/docker/seccomp.json $OPTIONS $DOCKER_STORAGE_OPTIONS $DOCKER_NETWORK_OPTIONS $ADD_REGISTRY $BLOCK_REGISTRY $INSECURE_REGISTRY $REGISTRIES"
	redHat7   = "/bin/sh -c /usr/bin/docker-current daemon --exec-opt native.cgroupdriver=systemd $OPTIONS $DOCKER_STORAGE_OPTIONS 2>&1 | /usr/bin/forward-journald -tag docker"
	suse      = "/usr/bin/dockerd --add-runtime oci=/usr/sbin/runc $DOCKER_NETWORK_OPTIONS $DOCKER_OPTS"
	snap      = "/usr/bin/snap run docker.dockerd"
)

const (
	debianFile = `# Docker Upstart and SysVinit configuration file

# Customize location of Docker binary (especially for development testing).
#DOCKERD="/usr/local/bin/dockerd"

# Use DOCKER_OPTS to modify the daemon startup options.
#DOCKER_OPTS="--dns 8.8.8.8 --dns 8.8.4.4"
`
	amazonFile = `# The max number of open files for the daemon itself, and all
# running containers.
DAEMON_MAXFILES=1048576

# Additional startup options for the Docker daemon
OPTIONS="--default-ulimit nofile=32768:65536"
`
	suseFile = `
## Path           : System/Management
## Description    : Extra cli switches for docker daemon
## Type           : string
## Default        : ""
## ServiceRestart : docker
#
DOCKER_OPTS=""
`
)

// Where a stopped engine keeps its data, and where that can't be known.
func TestDataRootOfAUnit(t *testing.T) {
	unit := func(execStart string, files ...environmentFile) startedBy {
		return startedBy{unit: "docker.service", shown: shown(execStart), files: files, systemd: 252}
	}
	with := func(s startedBy, change func(*startedBy)) startedBy {
		change(&s)
		return s
	}
	configured := func(text string) func(*startedBy) { return func(s *startedBy) { s.config = text } }
	for name, c := range map[string]struct {
		of   startedBy
		root string // else
		why  string // a part of the reason
	}{
		"docker.com":                  {unit(dockerCom), defaultRoot, ""},
		"docker.com, daemon.json":     {with(unit(dockerCom), configured("{\r\n  \"data-root\": \"/data/docker/\"\r\n}")), "/data/docker", ""},
		"daemon.json with a mark":     {with(unit(dockerCom), configured("\uFEFF{\"graph\": \"/data/docker\"}")), "/data/docker", ""},
		"daemon.json that is none":    {with(unit(dockerCom), configured(`{"data-root": "/data/docker",}`)), "", "/etc/docker/daemon.json is no JSON"},
		"daemon.json on a lost disk":  {with(unit(dockerCom), func(s *startedBy) { s.configLost = true }), "", "/etc/docker/daemon.json, which can't be read"},
		"Debian, as installed":        {unit(debian, optional("/etc/default/docker", debianFile)), defaultRoot, ""},
		"Debian, without the file":    {unit(debian, optional("/etc/default/docker", "")), defaultRoot, ""},
		"Debian, moved":               {unit(debian, optional("/etc/default/docker", debianFile+"DOCKER_OPTS=\"--dns 8.8.8.8 --data-root=/data/docker\"\n")), "/data/docker", ""},
		"Debian, moved in two words":  {unit(debian, optional("/etc/default/docker", "DOCKER_OPTS='--data-root /data/docker'")), "/data/docker", ""},
		"Debian, -g":                  {unit(debian, optional("/etc/default/docker", "DOCKER_OPTS=-g /data/docker")), "/data/docker", ""},
		"Debian, for a shell":         {unit(debian, optional("/etc/default/docker", "export DOCKER_OPTS=\"-g /data/docker\"")), defaultRoot, ""},
		"Debian, a file out of reach": {unit(debian, environmentFile{path: "/etc/default/docker", found: true, problem: true}), "", "/etc/default/docker, which can't be read"},
		"Debian, and daemon.json":     {with(unit(debian, optional("/etc/default/docker", "DOCKER_OPTS=-g /data/docker")), configured(`{"data-root": "/srv/docker"}`)), "", "says /data/docker, and /etc/docker/daemon.json says /srv/docker"},
		"Flatcar":                     {unit(flatcar, optional("/run/flannel/flannel_docker_opts.env", "")), defaultRoot, ""},
		"Flatcar, by a drop-in": {with(unit(flatcar), func(s *startedBy) {
			s.shown += "Environment=DOCKER_SELINUX=--selinux-enabled=true \"DOCKER_OPTS=--data-root=/data/docker --debug\""
		}), "/data/docker", ""},
		"Flatcar, its script":             {with(unit(strings.Replace(flatcar, "/usr/bin", "/usr/lib/flatcar", 1)), func(s *startedBy) { s.script = true }), defaultRoot, ""},
		"NixOS":                           {with(unit("/nix/store/0a1b2c-docker-27.5.1/bin/dockerd --config-file=/etc/docker/other.json"), func(s *startedBy) { s.script = true }), "/srv/other", ""},
		"Amazon Linux":                    {unit(amazon, optional("/etc/sysconfig/docker", amazonFile), optional("/run/docker/runtimes.env", "")), defaultRoot, ""},
		"Amazon Linux, moved":             {unit(amazon, optional("/etc/sysconfig/docker", strings.Replace(amazonFile, `OPTIONS="`, `OPTIONS="--data-root /data/docker `, 1))), "/data/docker", ""},
		"CentOS":                          {unit(centOS, optional("/etc/sysconfig/docker", "OPTIONS='--selinux-enabled --log-driver=journald -g /docker'\nif [ -z \"${DOCKER_CERT_PATH}\" ]; then\n    DOCKER_CERT_PATH=/etc/docker\nfi\n")), "/docker", ""},
		"RHEL 7, by a shell":              {unit(redHat7), "", "docker.service starts /bin/sh"},
		"SUSE":                            {unit(suse, optional("/etc/sysconfig/docker", suseFile)), defaultRoot, ""},
		"SUSE, moved":                     {unit(suse, optional("/etc/sysconfig/docker", strings.ReplaceAll(suseFile, `""`+"\n", `"--data-root=/hdd/docker"`+"\n"))), "/hdd/docker", ""},
		"SUSE, its file is gone":          {unit(suse, environmentFile{path: "/etc/sysconfig/docker", needed: true}), "", "/etc/sysconfig/docker, which does not exist"},
		"snap":                            {startedBy{unit: snapUnit, shown: shown(snap), snapSetting: `error: snap "docker" has no "data-root" configuration option`}, snapRoot, ""},
		"snap, moved":                     {startedBy{unit: snapUnit, shown: shown(snap), snapSetting: "/data/docker"}, "/data/docker", ""},
		"snap, whose setting is not told": {startedBy{unit: snapUnit, shown: shown(snap), snapSetting: "error: cannot communicate with server"}, "", "snap get docker data-root"},
		"snap, that runs":                 {startedBy{unit: snapUnit, shown: shown(snap), process: []string{"/snap/docker/current/bin/dockerd", "--data-root=/data/docker"}}, "/data/docker", ""},
		"literal words":                   {unit(dockerCom + " --data-root /data/docker"), "/data/docker", ""},
		"another configuration":           {unit(dockerCom + " --config-file=/etc/docker/other.json"), "/srv/other", ""},
		"a configuration that is gone":    {unit(dockerCom + " --config-file=/mnt/docker.json"), "", "/mnt/docker.json, which can't be read"},
		"a path with a blank":             {unit(dockerCom + " --data-root=/mnt/my disk"), "", "a path with a space"},
		"${} inside a word":               {with(unit(dockerCom+" --data-root=${AT}/docker"), func(s *startedBy) { s.shown += "Environment=AT=/data" }), "/data/docker", ""},
		"$ inside a word":                 {with(unit(dockerCom+" --data-root=$AT"), func(s *startedBy) { s.shown += "Environment=AT=/data" }), "", `"$AT", which is not an absolute path`},
		"a directory of systemd's":        {unit(dockerCom + " --data-root=${STATE_DIRECTORY}"), "", "$STATE_DIRECTORY, which systemd only sets"},
		"the file counts more":            {with(unit(debian, optional("/etc/default/docker", "DOCKER_OPTS=-g /b")), func(s *startedBy) { s.shown += "Environment=\"DOCKER_OPTS=-g /a\"" }), "/b", ""},
		"taken back":                      {with(unit(debian, optional("/etc/default/docker", "DOCKER_OPTS=-g /b")), func(s *startedBy) { s.shown += "UnsetEnvironment=DOCKER_OPTS" }), defaultRoot, ""},
		"of the whole systemd":            {with(unit(debian), func(s *startedBy) { s.manager = "LANG=C.UTF-8\nDOCKER_OPTS=$'-g /data/docker'" }), "/data/docker", ""},
		"a script in front":               {with(unit("/usr/local/bin/dockerd"), func(s *startedBy) { s.script = true }), "", "its own arguments"},
		"the process counts more":         {with(unit(debian), func(s *startedBy) { s.process = []string{"/usr/sbin/dockerd", "--data-root", "/mnt/my disk"} }), "/mnt/my disk", ""},
		"two engines":                     {with(unit(debian), func(s *startedBy) { s.rival = snapUnit }), "", "both start an engine"},
		"two commands":                    {with(unit(debian), func(s *startedBy) { s.shown += s.shown }), "", "does not report a single command"},
		"nothing told":                    {startedBy{unit: "docker.service"}, "", "does not report a single command"},
	} {
		root, why := c.of.dataRoot(func(path string) (string, bool) {
			return `{"data-root": "/srv/other"}`, path == "/etc/docker/other.json"
		})
		if root != c.root || (why == "") != (c.why == "") || !strings.Contains(why, c.why) {
			t.Errorf("%s: %q, %q; want %q, %q", name, root, why, c.root, c.why)
		}
	}
}

func TestLiveRestoreAtTheNextStart(t *testing.T) {
	other := func(string) (string, bool) { return `{"live-restore": true}`, true }
	for _, c := range []struct {
		command, config string
		want            bool
	}{
		{dockerCom, "", false},
		{dockerCom, `{"live-restore": false}`, false},
		{dockerCom, `{"live-restore": true}`, true},
		{dockerCom + " --live-restore", "", true},
		{dockerCom + " --live-restore=false", "", false},
		{dockerCom + " --config-file /etc/other.json", "", true},
	} {
		s := startedBy{unit: "docker.service", process: strings.Fields(dockerCom), shown: shown(c.command), config: c.config}
		if have := s.hasLiveRestore(other); have != c.want {
			t.Errorf("%+v: %t", c, have)
		}
	}
}
