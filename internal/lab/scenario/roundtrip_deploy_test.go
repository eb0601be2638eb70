//go:build lab

package scenario

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// panelsScript starts stand-ins for three panels with their proxies, and a file manager. One proxy needs the
// host's name. No container asks for a name outside its engine.
const panelsScript = `set -e
mkdir -p /etc/dokploy/traefik/dynamic /captain/data /srv
head -c 3000000 /dev/urandom >/etc/dokploy/ballast
for network in dokploy-network captain-overlay-network public; do docker network create -d overlay --attachable $network; done
echo sesame | docker secret create token -
printf 'FROM ` + lab.BoxImage + `\nLABEL panel=portainer' | DOCKER_BUILDKIT=0 docker build -q -t localhost/portainer-ce:1 -
service() {
	docker service create -qd --no-resolve-image --endpoint-mode dnsrr --stop-signal KILL --dns 127.0.0.1 --container-label "part=panels/$1" --name "$@" \
		` + lab.BoxImage + ` sleep 9999999
}
container() { docker run -d --restart always --stop-signal KILL --dns 127.0.0.1 --label "part=panels/$1" --name "$@" sleep 9999999; }
docker volume create dokploy-postgres
service dokploy --network dokploy-network --mount type=bind,src=/etc/dokploy,dst=/host/dokploy
service dokploy-postgres --network dokploy-network --mount src=dokploy-postgres,dst=/record
service captain-captain --network captain-overlay-network --mount type=bind,src=/captain,dst=/host/captain
service captain-nginx --network captain-overlay-network --hostname '{{.Node.Hostname}}'
container dokploy-traefik --network dokploy-network -v /etc/dokploy/traefik/dynamic:/host/dynamic ` + lab.BoxImage + `
container portainer -v portainer:/data localhost/portainer-ce:1
container proxy --network public ` + lab.BoxImage + `
container files -v /srv:/host/srv ` + lab.BoxImage + `
for record in ` + dokployRecord + " " + portainerRecord + ` /captain/data/config-captain.json; do echo '# settings' >$record; done
printf 'http:\n  middlewares:\n' >` + middlewares

// middlewares has the redirects of all of Dokploy's single services.
const middlewares = "/etc/dokploy/traefik/dynamic/middlewares.yml"

// addRedirect is a script that wants name.
const addRedirect = `printf '    redirect-%s-1:\n      redirectRegex:\n        regex: %s\n' $name $name >>` + middlewares + "\n"

func singleQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// definition completes a part for a release. Each part answers with its name on port 80.
func (a *drawnApplication) definition(p part, release int) part {
	p.Labels = []string{"part=" + a.name + "/" + p.name}
	if p.answers() {
		p.start = "echo " + p.name + " >/www/index.html; httpd -h /www; " + p.start
	}
	p.Command = []string{"sh", "-c", strings.ReplaceAll(p.start, "$", "$$")}
	if p.NetworkMode == "" {
		p.Networks, p.DNS = []string{"default"}, []string{"127.0.0.1"}
	}
	if p.name == a.name {
		p.Environment = append(slices.Clone(p.Environment), fmt.Sprint("RELEASE=", release))
		if a.network != "" {
			p.Networks = append(p.Networks, a.network)
		}
	}
	if a.form == asStack {
		p.Deploy = map[string]string{"endpoint_mode": "dnsrr"}
		if p.name == a.name {
			p.Secrets = []string{"token"}
		}
	} else if !p.isOneShot {
		p.Restart = "unless-stopped"
	}
	return p
}

func (p *part) answers() bool { return !p.isOneShot && p.NetworkMode == "" }

func (a *drawnApplication) composeFile(t *testing.T, release int) string {
	type object struct {
		External bool `json:"external,omitempty"`
	}
	file := struct {
		Services map[string]part   `json:"services"`
		Volumes  map[string]object `json:"volumes,omitempty"`
		Networks map[string]object `json:"networks,omitempty"`
		Secrets  map[string]object `json:"secrets,omitempty"`
	}{Services: map[string]part{}, Volumes: map[string]object{}}
	for _, p := range a.parts {
		file.Services[p.name] = a.definition(*p, release)
		for _, mount := range p.Volumes {
			if source, _, _ := strings.Cut(mount, ":"); !path.IsAbs(source) {
				file.Volumes[source] = object{}
			}
		}
	}
	if a.network != "" {
		file.Networks = map[string]object{a.network: {true}}
	}
	if a.form == asStack {
		file.Secrets = map[string]object{"token": {true}}
	}
	text, err := json.MarshalIndent(file, "", " ")
	must(t, err)
	return "printf '%s\\n' " + singleQuoted(string(text))
}

func (a *drawnApplication) serviceCommand(p part) string {
	constraint := "node.id == $(docker node ls -q)"
	if a.isOnWorker {
		constraint = "node.role == worker"
	}
	command := fmt.Sprintf(`docker service create -qd --no-resolve-image --endpoint-mode dnsrr --constraint "%s" --dns 127.0.0.1 `+
		"--name %s --network %s --container-label %s --stop-signal %s --hostname '%s'", constraint, p.name, a.network, p.Labels[0], p.StopSignal, p.Hostname)
	for _, variable := range p.Environment {
		command += " -e " + variable
	}
	for _, mount := range p.Volumes {
		fields := strings.Split(mount, ":")
		source := "type=bind,src=" + fields[0]
		if !path.IsAbs(fields[0]) {
			source = "src=" + a.name + "_" + fields[0]
		}
		command += " --mount " + source + ",dst=" + strings.Join(fields[1:], ",")
	}
	if h := p.Healthcheck; h != nil {
		command += fmt.Sprintf(" --health-cmd '%s' --health-interval %s --health-start-period %s", h["test"], h["interval"], h["start_period"])
	}
	return command + " " + p.Image + " sh -c " + singleQuoted(p.start)
}

// deployment returns the script for a release. Release 1 creates the application.
func (a *drawnApplication) deployment(t *testing.T, release int) string {
	script := fmt.Sprintf("set -e; name=%s release=%d\n", a.name, release)
	if a.script != "" && release == 1 {
		return script + placeScripts + a.script
	} else if a.script != "" {
		return script
	}
	for _, p := range a.parts {
		for _, mount := range p.Volumes {
			if source, _, _ := strings.Cut(mount, ":"); path.Ext(source) == ".conf" {
				script += fmt.Sprintf("mkdir -p %s; echo $release >%s; chmod 640 %[2]s; chown 33:33 %[2]s\n", path.Dir(source), source)
			} else if strings.HasPrefix(source, a.dir()) {
				script += "mkdir -p " + source + "\n"
			}
		}
	}
	if image := a.web().Image; image != lab.BoxImage {
		script += fmt.Sprintf("printf 'FROM %s\\nENV BUILD=%s%d' | DOCKER_BUILDKIT=0 docker build -q -t %s -\n", lab.BoxImage, a.name, release, image)
	}
	switch {
	case a.form == asProject:
		script += fmt.Sprintf("mkdir -p %s; cd %[1]s; echo RELEASE=$release >.env; touch migration$release.sql\n%s >docker-compose.yml\ndocker compose -p $name up -d --pull never\n",
			path.Join(a.dir(), a.code), a.composeFile(t, release))
	case a.form == asStack:
		script += a.composeFile(t, release) + " | docker stack deploy -d --resolve-image never -c - $name\n"
	case release > 1:
		script += "docker service update -qd --no-resolve-image --env-add RELEASE=$release $name\n"
	default:
		for _, p := range a.parts {
			script += a.serviceCommand(a.definition(*p, release)) + "\n"
		}
	}
	if release > 1 {
		return script
	}
	if a.network == "" {
		script += "docker network connect ${name}_default " + a.proxy + "\n"
	}
	if a.route != "" {
		script += addRedirect + `echo "http: {routers: {$name: {middlewares: [redirect-$name-1]}}}" >` + fmt.Sprintf(a.route, a.name) + "\n"
	}
	if a.record != "" {
		script += "echo $name >>" + a.record + "\n"
	}
	return script
}

// deletion returns the script that removes the application with its volumes, folder, networks and image, as its
// panel does. It is repeated until it succeeds.
func (a *drawnApplication) deletion() string {
	script := "name=" + a.name + "\nrm -rf " + a.dir() + "\n"
	if a.route != "" {
		script += "sed -i /redirect-$name-1/,+2d " + middlewares + "; rm -f " + fmt.Sprintf(a.route, a.name) + "\n"
	}
	if a.record != "" {
		script += "sed -i /$name/d " + a.record + "\n"
	}
	return script + "docker network disconnect ${name}_default " + a.proxy + `
set -e
docker service ls -qf name=$name | xargs -r docker service rm
docker ps -aqf name=^$name | xargs -r docker rm -fv
docker volume ls -qf name=^$name | xargs -r docker volume rm
docker volume ls -qf dangling=true | grep -Ex '[0-9a-f]{64}' | xargs -r docker volume rm
docker network ls -qf name=$name | xargs -r docker network rm
docker image ls -q localhost/$name | xargs -r docker image rm -f
[ -z "$(docker network ls -qf name=$name)" ]`
}

// workScript is a day's work in every container: it adds, changes and deletes files, and adds a row. Wants: day.
const workScript = "set -e; name=day$day\n[ ! -e " + middlewares + " ] || " + addRedirect + `for id in $(docker ps -qf label=part); do
	docker exec -e day=$day $id sh -ec '
		for dir in /files/*; do
			[ -d $dir ] || continue
			cd $dir
			rm -f day*
			mkdir -p media private "empty $day"
			mktemp -u | tee day$day media/film$day private/key >>"a list"
			ln -sfn day$day latest
			chown -R 100$day:33 private
			chmod 7$((day % 8))0 private
			chown 33:$day .
		done
		[ ! -e /write ] || { eval "$(grep ^once /write)"; once; }'
done`
