//go:build lab

package scenario

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/repository/store/sftp"
)

const (
	ledger     = "/var/lib/docker/volumes/books/_data/ledger"
	ledgerSize = 6 << 20 // more than one part of an upload
)

// storage is a repository of a host with one small application.
type storage struct {
	*shop
	url     string             // its path ends with /first
	objects store.Store        // for changes behind requeen's back
	front   *objectstore.Front // nil for SFTP
}

// usesEveryStorage runs every operation on a repository at each provider's front, and by SFTP.
func (s *shop) usesEveryStorage() {
	s.deployBooks()
	gateway := objectstore.StartProtected(s.t, "127.0.0.1")
	providers := objectstore.Providers
	if !torture() { // TestBreakIn goes on with a bucket that has versions, and TestFirstHour has one without
		providers = nil
	}
	for _, provider := range providers {
		s.t.Run(provider.Name, func(t *testing.T) { s.newStorage(t).atProvider(gateway, provider).runsEveryOperation() })
	}
	s.t.Run("SFTP", func(t *testing.T) {
		st := s.newStorage(t)
		st.on("m1", "mkdir -p /srv/nas/first /srv/nas/second")
		t.Setenv("RQ_SSH_CONFIG", s.lab.SSHConfig())
		st.use("sftp://root@"+s.address("m1")+"/srv/nas/first", sftp.Open).runsEveryOperation()
	})
	s.on("m1", "docker rm -f books && docker volume rm books && rm -rf /srv/nas /var/lib/requeen")
}

// deployBooks makes a container that is stopped, since a restore would watch a running one for ten seconds.
func (s *shop) deployBooks() {
	must(s.t, s.lab.DeployBox(s.ctx, func(string) {}))
	s.on("m1", "docker run -d --name books --network none --restart unless-stopped --stop-signal KILL -v books:/data "+lab.BoxImage+" sleep 86400 && docker stop books")
}

func (s *shop) newStorage(t *testing.T) *storage {
	own := *s.swarm
	st := &storage{shop: &shop{swarm: own.fresh(t), manager: "m1"}}
	st.edit("  swarm {\n    from = \"follower\"\n  }", "  incremental = true\n  swarm { consistency = \"live\" }\n  applications { exclude = [\"image.*\"] }\n  keep { last = 1 }")
	st.edit(`"24h"`, `"72h"`)
	return st
}

// atProvider makes a bucket, and protects it as the manual says where the provider has versions.
func (s *storage) atProvider(bucket objectstore.Protected, provider objectstore.Provider) *storage {
	bucket.Bucket = "at-" + strings.ToLower(provider.Name)
	bucket.Configure(s.t, "", "")
	s.front = provider.Start(s.t, "127.0.0.1", bucket.Endpoint)
	key := objectstore.AdminKey
	if s.hasVersions() {
		key = objectstore.ServerKey
		bucket.Configure(s.t, "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
		bucket.Configure(s.t, "policy", s.does("backup", "policy", "-principal", key.ID, "-reader", objectstore.OwnerKey.ID, "s3://"+bucket.Bucket).stdout)
	}
	s.useKey(key)
	return s.use("s3://"+bucket.Bucket+"/first?endpoint="+s.front.Endpoint+"&region="+cmp.Or(provider.Region, "auto"), s3.Open)
}

func (s *storage) hasVersions() bool {
	return s.front != nil && s.front.Versions == objectstore.Honoured
}

func (s *storage) useKey(key objectstore.Key) {
	s.env = append(s.env, key.Env()...)
	for _, variable := range key.Env() {
		name, value, _ := strings.Cut(variable, "=")
		s.t.Setenv(name, value)
	}
}

func (s *storage) use(address string, open func(store.Options) store.Store) *storage {
	parsed, err := url.Parse(address)
	must(s.t, err)
	s.url, s.objects = address, open(store.Options{URL: parsed})
	s.edit("file://"+s.repository(), address)
	return s
}

// writeLedger replaces the application's data, and returns their digest.
func (s *storage) writeLedger() string {
	return s.on("m1", fmt.Sprintf("head -c %d /dev/urandom | tee %s | sha256sum | cut -c-64", ledgerSize, ledger))
}

func (s *storage) hasLedger(digest string) {
	s.t.Helper()
	if have := s.on("m1", "sha256sum "+ledger+" | cut -c-64"); have != digest {
		s.t.Fatalf("the application has the data %s, want %s", have, digest)
	}
}

// readsLedger expects data in the newest backup.
func (s *storage) readsLedger(digest string, flags ...string) {
	s.t.Helper()
	var messages strings.Builder
	cmd := s.command(nil, append([]string{"backup", "files", "latest", "volume.books", "ledger", "-out", "-"}, flags...)...)
	cmd.Stderr = &messages
	if content, err := cmd.Output(); err != nil || fmt.Sprintf("%x", sha256.Sum256(content)) != digest {
		s.t.Fatalf("the backup has other data: %v\n%s", err, &messages)
	}
}

// stored returns the objects whose keys contain a text.
func (s *storage) stored(text string) []store.Object {
	all, err := s.objects.List(s.ctx, "")
	must(s.t, err)
	return slices.DeleteFunc(all, func(o store.Object) bool { return !strings.Contains(o.Key, text) })
}

func (s *storage) lose(text string) {
	objects := s.stored(text)
	if len(objects) == 0 {
		s.t.Fatalf("no object has %q in its key", text)
	}
	for _, o := range objects {
		must(s.t, s.objects.Remove(s.ctx, o.Key))
	}
}

func (s *storage) runsEveryOperation() {
	safety := "can be deleted from the server"
	if s.hasVersions() {
		safety = "safe for 30 days"
	}
	s.prints(s.does("validate", "-repository"), safety)

	s.writeLedger()
	downloaded := s.downloadsOf("apply", "-auto-approve")
	first, packs := s.backups()[0].ID, s.stored("/data/")
	tuesday := s.writeLedger()
	// A ledger is one pack, and one pack in 32 is read back as a sample.
	if next := s.downloadsOf("apply", "-auto-approve", "-backup"); min(downloaded, next) > ledgerSize/10 {
		s.t.Errorf("the backups have downloaded %d and %d bytes", downloaded, next)
	}
	serverBucket{s.objects, s.t}.ageBackups() // else a saved plan might still restore the first
	s.does("backup", "prune", "-auto-approve")
	largest := slices.MaxFunc(packs, func(a, b store.Object) int { return int(a.Size - b.Size) })
	if left := append(s.stored(first+"/"), s.stored(largest.Key)...); len(left) > 0 {
		s.t.Errorf("the prune has left %v", left)
	}
	whole := time.Now()

	s.does("backup", "pin", "latest")
	s.copiesPinned(tuesday)
	if s.front != nil {
		s.reachesCaps(tuesday)
	}

	s.writeLedger()
	s.prints(s.does("apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=application.books"), "To undo the rollback")
	s.hasLedger(tuesday)

	time.Sleep(time.Until(whole.Truncate(time.Second).Add(time.Second))) // -as-of counts whole seconds
	s.lose("/index/")
	s.readsLedger(tuesday)
	s.lose("/")
	s.prints(s.run("status"), "RQ189", "vanished")
	asOf := "-as-of=" + whole.UTC().Format(time.RFC3339)
	switch {
	case s.hasVersions():
		s.useKey(objectstore.OwnerKey)
		s.readsLedger(tuesday, asOf)
	case s.front != nil:
		s.refuses([]string{"no object versions"}, "backup", "list", asOf)
	}
}

// downloadsOf runs requeen, and returns the bytes that the provider has sent meanwhile. They are 0 without a front.
func (s *storage) downloadsOf(args ...string) int64 {
	if s.front == nil {
		s.does(args...)
		return 0
	}
	before := s.front.Downloaded.Load()
	s.does(args...)
	return s.front.Downloaded.Load() - before
}

// copiesPinned copies the pinned backup within the storage, and reads the copy.
func (s *storage) copiesPinned(digest string) {
	second := strings.Replace(s.url, "/first", "/second", 1)
	s.does("backup", "copy", "-to-url", second, "latest")
	s.edit(s.url, second)
	defer s.edit(second, s.url)
	s.prints(s.does("backup", "list"), "pinned")
	s.readsLedger(digest)
}

// wrongCause matches an explanation that does not fit a cap, and the secrets of the keys.
var wrongCause = regexp.MustCompile(`the\s+right|was\s+denied|may\s+not|damaged|hush`)

func (s *storage) reachesCaps(digest string) {
	namesCap := func(answer objectstore.Refusal, args ...string) {
		s.t.Helper()
		if found := wrongCause.FindString(s.refuses([]string{answer.Code, answer.Message, "aise the"}, args...).both()); found != "" {
			s.t.Errorf("a cap is explained with %q", found)
		}
	}
	restore := []string{"apply", "-auto-approve", "-restore=latest", "-only=volume.books", "-approve=RQ135"}
	today := s.writeLedger()
	if s.front.Drained.Status != 0 {
		s.front.IsDrained.Store(true)
		namesCap(s.front.Drained, "backup", "verify", "-read-all", "latest")
		namesCap(s.front.Drained, restore...)
		s.hasLedger(today)
		s.front.IsDrained.Store(false)
	}
	if s.front.Full.Status != 0 {
		s.front.IsFull.Store(true)
		defer s.front.IsFull.Store(false)
		namesCap(s.front.Full, restore...)
		s.hasLedger(today)
		s.does(append(restore, "-skip-backup")...)
		s.hasLedger(digest)
		namesCap(s.front.Full, "validate", "-repository")
	}
}
