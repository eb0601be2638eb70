package cluster_test

import (
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestDurability(t *testing.T) {
	cfg := &schema.Config{Repositories: []schema.Repository{{Name: "backups"}}, Cluster: schema.Cluster{Name: "prod",
		Disposable: []string{"volume.preview_*", "directory./srv/thumbnails", "volume.blog:/uploads"},
		Durable:    []string{"volume.preview_keys", "volume.access_logs"}}}
	volume := func(name string) []state.DataMount { return []state.DataMount{{Type: state.MountVolume, Source: name}} }
	restored := func(service, target string) string {
		return "volume." + state.ServiceVolume{Service: service, Target: target}.Named()
	}
	storage := &state.Storage{
		Volumes:    []state.LocalVolume{{Name: "pg_cache", Mountpoint: "/volumes/pg_cache"}},
		Containers: []state.LocalContainer{{ID: "1", Service: "pg", Mounts: volume("pg_cache")}, {ID: "2", Service: "redis"}, {ID: "3", Service: "queue"}},
		Databases: []state.LocalDatabase{
			{Kind: state.PostgreSQL, Container: "1", Paths: []string{"/volumes/pg_cache/17"}},
			{Kind: database.Redis, Container: "2", Directory: "/data"},
			{Kind: database.Redis, Container: "3", Directory: "/data", AppendOnly: true}}}
	backup := state.Backup{Cluster: "prod", Data: []state.BackupData{
		{Kind: state.DataVolume, Name: "stream_logs@w1", Found: true, Durability: state.DurableStore},
		{Kind: state.DataVolume, Name: "older_logs", Found: true, Lasting: &state.Lasting{Files: 1}},
		{Kind: state.DataVolume, Name: "stopped:/data", Found: true, Anonymous: "f00d", Databases: []state.Database{{Kind: database.Redis, Method: state.BySnapshot}}}}}
	backup.Migrate()
	c := cluster.Join(cfg, &state.State{
		Hosts:        []state.Host{{Name: "w1", Storage: storage}},
		Repositories: []state.Repository{{Name: "backups", Backups: []state.Backup{backup}}},
		Swarm: &state.Swarm{Applications: []state.Application{
			{Name: "broker", Image: "localhost/cp-kafka:7", Mounts: volume("broker_logs")},
			{Name: "photos", Mounts: []state.DataMount{{Type: state.MountBind, Source: "/mnt/cache/photos"}}}}}})

	for _, id := range []string{"volume.shop_cache", "volume.shop_logs@w2", "directory./var/log/blog", "volume.web:/var/cache/nginx",
		"volume.redis:/data", restored("redis", "/data"), restored("stopped", "/data")} {
		if got := c.Durability.Of(id); got != state.LogOrCache || c.Durability.IsDisposable(id) {
			t.Errorf("%s is %q, want a durable log or cache", id, got)
		}
	}
	for _, id := range []string{"volume.preview_db", "directory./srv/thumbnails/small", restored("blog", "/uploads")} {
		if !c.Durability.IsDisposable(id) {
			t.Errorf("%s is durable", id)
		}
	}
	for _, id := range []string{"volume.catalog", "volume.blog", "volume.logs_grafana", "volume.redis_data", "volume.queue:/data",
		"volume.pg_cache", "volume.kafka-logs", "volume.pg_wal_logs", "volume.broker_logs", "volume.stream_logs", "volume.older_logs",
		"directory./mnt/cache", "volume.preview_keys", "volume.access_logs", "database.cache", "image.cache"} {
		if got := c.Durability.Of(id); got.IsDisposable() || got == state.LogOrCache {
			t.Errorf("%s is %q", id, got)
		}
	}
}
