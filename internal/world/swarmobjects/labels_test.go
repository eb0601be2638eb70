package swarmobjects

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
)

// TestNoPasswordOfALabelIsTold: reverse proxies take their users and the hashes of their passwords from labels, and plans
// are read in pull requests. What is no secret is told, so that a change can be judged.
func TestNoPasswordOfALabelIsTold(t *testing.T) {
	for label, secret := range map[string]bool{
		"traefik.http.middlewares.x.basicauth.users=admin:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/":   true,
		"traefik.http.middlewares.x.digestAuth.users=admin:traefik:a2688e031edb4be6a3797f3882655c": true,
		"traefik.http.middlewares.x.headers.customrequestheaders.Authorization=Basic YWRtaW46eA==": true,
		"traefik.http.middlewares.x.headers.customrequestheaders.X-Api-Key=4711":                   true,
		"caddy.basic_auth.admin=$2a$14$Zkx19XLiW6VYouLHR5NmfOFU0z2GTNmpkT/5qqR7hx4IjWJPDhjvG":      true,
		"x.users=admin:{SHA}0DPiKuNIrrVmD8IUCuw1hQxNqZc=":                                          true,
		"backup.target=https://bob:hunter2@files.example.com/":                                     true,
		`com.datadoghq.ad.instances=[{"host": "%%host%%", "password": "hunter2"}]`:                 true,
		"db_password=hunter2":                                  true,
		"mysql.root_pass=hunter2":                              true,
		"homepage.widget.key=9f86d081884c7d659a2feaa0c55ad015": true,
		"docker-volume-backup.archive-pre=/bin/sh -c 'mysqldump -phunter2 --all-databases > /tmp/dump.sql'": true,
		"ofelia.job-exec.ping.command=curl -u bob:hunter2 https://example.com/":                             true,
		"alerts.url=https://hooks.slack.com/services/T000/B000/XXXXXXXX":                                    true,
		"cron.command=mongodump --username root --password hunter2 --out /dump":                             true,
		"cron.command=influx backup /dump --token 'x4711'":                                                  true,
		"cron.command=consul snapshot save -token x4711 /backup/consul.snap":                                true,
		"cron.command=influx -username admin -password hunter2 -execute 'show databases'":                   true,
		"cron.command=rclone sync /data nas: --sftp-pass hunter2":                                           true,
		"cron.command=redis-server --requirepass hunter2":                                                   true,
		"cron.command=docker secret ls && echo pass the salt":                                               false,
		"cron.command=redis-cli -a hunter2 save":                                                            true,
		"cron.environment=AWS_SECRET_ACCESS_KEY=4711":                                                       true,
		"cron.command=BORG_PASSPHRASE=hunter2 borg create":                                                  true,
		"cron.command=restic --password-file /run/secrets/restic backup /data":                              false,
		"cron.command=docker login --username bob --password-stdin":                                         false,
		"x.masterkey=4711":  true,
		"x.signingKey=4711": true,
		"x.sshkey=4711":     true,
		"x.bindpass=4711":   true,
		"zoo.donkey=george": false,
		"road.compass=yes":  false,
		"x.apiKey=4711":     true,
		"x.APIKey=4711":     true,
		"x.apikey=4711":     true,
		"x.rootPass=4711":   true,
		"x.dbpass=4711":     true,
		"x.smtppass=4711":   true,
		"x.adminpwd=4711":   true,
		"cron.command=7z a -phunter2 /backup/data.7z /data":                true,
		"x.clientsecret=4711":                                              true,
		"x.api.key=4711":                                                   true,
		"cron.command=sshpass -p hunter2 ssh nas":                          true,
		"cron.command=curl -fsSu 'bob:hunter2' https://example.com/":       true,
		"cron.command=mariadb-dump -u root -phunter2 shop":                 true,
		"app-wdir=/srv":                                                    false,
		"x.db_pwd=4711":                                                    true,
		"zoo.monkey=george":                                                false,
		"zoo.Turkey=fred":                                                  false,
		"road.bypass=yes":                                                  false,
		"traefik.http.services.web.loadbalancer.passHostHeader=true":       false,
		"x.oauth=github":                                                   false,
		"cron.command=docker run -u 1000:1000 -p80:80 nginx":               false,
		"cron.command=find / -path /srv -prune":                            false,
		"cron.command=mysqldump -P3306 -p shop":                            false,
		"cron.command=curl -f https://example.com/ && chroot -u 1000:1000": false,
		"traefik.tcp.routers.db.tls.passthrough=true":                      false,
		"traefik.http.routers.authelia.rule=Host(`auth.example.com`)":      false,
		"traefik.http.middlewares.x.forwardauth.address=http://authelia:9091/api/verify":       false,
		"traefik.http.services.web.loadbalancer.server.port=8080":                              false,
		"org.opencontainers.image.revision=4b825dc642cb6eb9a060e54bf8d69288fbee4904":           false,
		"org.opencontainers.image.authors=a@example.com":                                       false,
		"com.docker.stack.image=nginx:1@sha256:4b825dc642cb6eb9a060e54bf8d69288fbee4904aabbcc": false,
		"com.docker.stack.namespace=shop":                                                      false,
	} {
		key, value, _ := strings.Cut(label, "=")
		labels := map[string]string{key: value}
		s := swarm.Service{Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Labels: labels}, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
			Labels: labels, Mounts: []mount.Mount{{VolumeOptions: &mount.VolumeOptions{Labels: labels}}}}}}}
		fields := (&Objects{}).ServiceSpec(&s).Fields
		for _, path := range []string{"labels.", "container-labels.", "mounts[0].volume-options.labels."} {
			f, there := fields[path+key]
			if !there || f.Value == value == secret || (f.SHA256 != "") != secret {
				t.Errorf("%s%s is told as %+v", path, label, f)
			}
		}
	}
}

// TestLabelsOfNodesAreTold: services are placed by them.
func TestLabelsOfNodesAreTold(t *testing.T) {
	o := Objects{Nodes: []swarm.Node{{Spec: swarm.NodeSpec{Annotations: swarm.Annotations{Labels: map[string]string{"auth": "yes", "token-service": "a"}}}}}}
	if f := o.Specs()[0].Fields; f["labels.auth"].Value != "yes" || f["labels.token-service"].Value != "a" {
		t.Errorf("%+v", f)
	}
}
