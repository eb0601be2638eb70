//go:build lab

package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// shop is a swarm that runs the lab's sample, with the configuration that init writes.
type shop struct {
	*swarm
	manager, worker string // the hosts that it runs on now
}

func newShop(t *testing.T, o lab.Options) *shop {
	t.Helper()
	s := &shop{swarm: newSwarm(t, o), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{}, func(line string) { t.Log(line) }))
	s.initialises()
	return s
}

// initialises makes what init writes the configuration, with full archives.
func (s *shop) initialises() {
	s.t.Helper()
	recipient, err := exec.Command("age-keygen", "-y", s.identity()).Output()
	must(s.t, err)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-recipient", string(recipient), "-identity", s.identity())
	written := filepath.Join(s.dir, "written/cluster.rq.hcl")
	text, err := os.ReadFile(written)
	must(s.t, err)
	must(s.t, os.WriteFile(written, regexp.MustCompile(`(?m)^ *incremental +=.*\n`).ReplaceAll(text, nil), 0o600))
	s.adopts("written/cluster.rq.hcl")
}

// initApplications is the block that init writes.
const initApplications = "\n  applications {}"

// withoutImages replaces initApplications where the images don't matter.
const withoutImages = "\n  applications { exclude = [\"image.*\"] }"

func (s *shop) identity() string { return filepath.Join(s.lab.Dir(), "identity.txt") }

func (s *shop) address(node string) string {
	s.t.Helper()
	n, err := s.lab.Node(node)
	must(s.t, err)
	return n.Address
}

// adopts makes a file that requeen has written the configuration.
func (s *shop) adopts(file string) {
	s.t.Helper()
	must(s.t, os.Rename(filepath.Join(s.dir, file), filepath.Join(s.dir, "lab.rq.hcl")))
}

// succeeds repeats a script on a node until it succeeds.
func (s *shop) succeeds(node, script string) {
	s.t.Helper()
	s.eventually(2*time.Minute, script, func() (bool, error) {
		_, err := s.lab.Run(s.ctx, node, script)
		return err == nil, nil
	})
}

// prints expects all of the words in a command's output, wherever its lines break.
func (s *shop) prints(r result, words ...string) {
	s.t.Helper()
	for _, w := range words {
		if !strings.Contains(strings.Join(strings.Fields(r.both()), " "), w) {
			s.t.Errorf("the output lacks %q:\n%s", w, r.both())
		}
	}
}

// applies makes one plan, applies it by its digest, and expects an exit status. Neither shows a password.
func (s *shop) applies(status int, flags ...string) result {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "shop.plan")
	planned := s.does(append([]string{"plan", "-out", file}, flags...)...)
	document, err := os.ReadFile(file)
	must(s.t, err)
	var p recoveryPlan
	must(s.t, json.Unmarshal(document, &p))
	r := s.run("apply", fmt.Sprintf("-verbose=%t", slices.Contains(flags, "-verbose")), "-digest", p.Digest, file)
	if r.status != status && r.stepsStatus() != status {
		tasks, _ := s.lab.Run(s.ctx, s.manager, "timeout 10 docker service ps --no-trunc $(timeout 10 docker service ls -q)")
		s.t.Logf("The tasks:\n%s", tasks)
		s.t.Fatalf("apply: exit %d, want %d:\n%s", r.status, status, r.both()) // a log's summary shows a message's end
	}
	for _, secret := range []string{lab.RegistryPassword, strings.TrimSpace(lab.Payload(s.lab.Name(), "shop_password"))} {
		if strings.Contains(planned.both()+string(document)+r.both(), secret) {
			s.t.Errorf("the plan or the run shows the password %q", secret)
		}
	}
	return r
}

// answers waits for every page, with all rows and files.
func (s *shop) answers() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 90*time.Second)
	defer cancel()
	must(s.t, s.lab.WaitPage(ctx, s.manager, lab.ShopPort, lab.Shop{}.Page()))
	must(s.t, s.lab.WaitPage(ctx, s.manager, lab.TraefikPort, lab.TraefikPage))
	must(s.t, s.lab.WaitPage(ctx, s.manager, lab.BlogPort, lab.BlogPage))
}

// newestHolds expects these sources in the newest backup, and none that is missing or that is left to the registry.
func (s *shop) newestHolds(sources []string) {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "*.rq.hcl"))
	must(s.t, err)
	storesAll := !slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(file)
		must(s.t, err)
		return regexp.MustCompile(`(?m)^[^#\n]*images += "local"`).Match(text)
	})
	var held []string
	for _, d := range s.backups()[0].Data {
		if isServed := d.Kind == "image" && strings.Contains(d.Name, "shop-media"); d.Missing || isServed && !storesAll {
			s.t.Errorf("the newest backup lists %+v", d)
		}
		held = append(held, d.Kind+"."+d.Name)
	}
	for _, source := range sources {
		if !slices.Contains(held, source) {
			s.t.Errorf("the newest backup lacks %s; it has %v", source, held)
		}
	}
}

// storedImages lists the repository's files of images, each with the time at which it was written.
func (s *shop) storedImages() []string {
	s.t.Helper()
	var list []string
	must(s.t, fs.WalkDir(os.DirFS(s.repository()), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.Contains(path, "/image") {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			list = append(list, fmt.Sprint(path, " ", info.ModTime()))
		}
		return err
	}))
	return list
}

// destroysHosts takes both hosts with their disks, and the operator's machine with all but the repository
// and the identity. The configuration then comes out of the backup.
func (s *shop) destroysHosts() {
	s.t.Helper()
	for _, node := range []string{s.manager, s.worker} {
		must(s.t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	must(s.t, os.RemoveAll(s.journal))
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("backup", "get", "-config", "-out", "recovered", "-url", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("recovered/lab.rq.hcl")
}

// emptiesHosts replaces both hosts by empty ones with the same addresses and hostnames.
func (s *shop) emptiesHosts() {
	s.t.Helper()
	s.destroysHosts()
	s.atOnce([]string{s.manager, s.worker}, func(node string) error { return s.lab.Heal(s.ctx, node) })
}

// movesToNewHosts replaces both hosts by empty ones with other addresses and hostnames, and corrects the
// addresses in the configuration.
func (s *shop) movesToNewHosts(suite string) {
	s.t.Helper()
	s.destroysHosts()
	for role, host := range map[string]*string{"manager": &s.manager, "worker": &s.worker} {
		n, err := s.lab.Add(s.ctx, lab.AddOptions{Role: role, Suite: suite})
		must(s.t, err)
		if images := s.on(n.Name, "docker image ls --format '{{.Repository}}:{{.Tag}}'"); images != lab.Image {
			s.t.Fatalf("the new host %s has the images %s", n.Name, images)
		}
		s.edit(s.address(*host)+`"`, n.Address+`"`)
		*host = n.Name
	}
	s.members = []string{s.manager}
}
