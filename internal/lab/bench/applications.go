package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const rowBytes = 195 // that a row of the shop's table takes on the disk

// shopHosts are the sample's hosts, each with the directory of its data, and what an administrator saves of it.
var shopHosts = []struct{ node, data, others, images string }{
	{"m1", "var/lib/docker/volumes/shop_uploads", "etc/traefik", "localhost/shop-app:1 localhost/box:1"},
	{"m2", "var/lib/docker/volumes/shop_pgdata", "var/lib/docker/volumes/notes", "localhost/shop-db:15"},
	{"m3", "srv/media", "", ""},
}

// measureShop measures the way from empty hosts to an application that answers, by requeen and by hand in turn.
func (s *server) measureShop(ctx context.Context, r *report) error {
	page, sizes, err := s.fillShop(ctx)
	if err != nil {
		return err
	}
	dir, err := s.saveShop(ctx)
	if err != nil {
		return err
	}
	var ours, other []float64
	rounds := s.rounds()
	for round := range rounds {
		for turn := range 2 {
			name, list, way := "requeen", &ours, s.byRequeen
			if (round+turn)%2 == 1 {
				name, list, way = "by hand", &other, s.shopByHand
			}
			var took time.Duration
			err := s.logged("full archives "+name, func() (err error) {
				took, err = s.answersAfter(ctx, dir, page, way)
				return err
			})
			if err != nil {
				return fmt.Errorf("applications, round %d, %s: %w", round+1, name, err)
			}
			*list = append(*list, rounded(took.Seconds()))
			s.say("applications, round %d of %d, %s: the shop answers after %.1f s", round+1, rounds, name, took.Seconds())
		}
	}
	r.notes = append(r.notes, "The data were "+sizes+".")
	r.add(Row{What: "three managers lost, with full archives",
		Ours: Series{"requeen", "s", ours}, Other: Series{"a script", "s", other}, Bound: &Bound{Max: 0.75}, Aim: &Bound{Max: 0.35}})
	return nil
}

// fillShop deploys the sample with a third of the data on each host. It returns the page that counts
// all of them, and their sizes in words.
func (s *swarm) fillShop(ctx context.Context) (page, sizes string, err error) {
	third := s.bytes / 3
	shop := lab.Shop{Rows: int(third / rowBytes), Uploads: 1, Media: 1}
	if err := s.lab.DeployShop(ctx, shop, func(line string) { s.say("  %s", line) }); err != nil {
		return "", "", err
	}
	s.say("writing %s of files on each of m1 and m3", megabytes(third))
	for _, files := range []struct {
		node, dir string
		count     *int
	}{{"m1", "/var/lib/docker/volumes/shop_uploads/_data", &shop.Uploads}, {"m3", "/srv/media", &shop.Media}} {
		// Only a node's /var/lib/docker can be written to from outside while it runs.
		staged := s.lab.Disk(files.node, "mixed")
		if err := fillDirectory(staged, third); err != nil {
			return "", "", err
		}
		out, err := s.lab.Run(ctx, files.node, fmt.Sprintf("rm -rf %s/mixed && mv /var/lib/docker/mixed %[1]s/ && find %[1]s -type f | wc -l", files.dir))
		if err == nil {
			*files.count, err = strconv.Atoi(strings.TrimSpace(out))
		}
		if err != nil {
			return "", "", err
		}
	}
	var mb []string
	for _, h := range shopHosts {
		out, err := s.lab.Run(ctx, h.node, "du -s -B 1000000 /"+h.data+" | cut -f 1")
		if err != nil {
			return "", "", err
		}
		mb = append(mb, strings.TrimSpace(out))
	}
	sizes = fmt.Sprintf("%s MB in %d uploads, %s MB of PostgreSQL with %d rows, and %s MB in %d media files", mb[0], shop.Uploads, mb[1], shop.Rows, mb[2], shop.Media)
	return shop.Page(), sizes, s.lab.WaitPage(ctx, "m1", lab.ShopPort, shop.Page())
}

// saveShop makes both kinds of backup, and returns the directory that has them.
func (s *swarm) saveShop(ctx context.Context) (string, error) {
	dir, err := s.configure("shop", func(text string) string { return withApplications(text) + allowRecovery })
	if err != nil {
		return "", err
	}
	s.say("backing up with requeen")
	if _, err := s.requeen(ctx, dir, nil, "apply", "-auto-approve"); err != nil {
		return "", err
	}
	// Every recovery adds a backup to the repository, and each round is to find only this one.
	if out, err := exec.CommandContext(ctx, "cp", "-al", filepath.Join(dir, "repository"), filepath.Join(dir, "saved")).CombinedOutput(); err != nil {
		return "", fmt.Errorf("keeping the repository: %w: %s", err, out)
	}
	s.say("backing up by hand")
	script := ""
	for _, h := range shopHosts {
		script += fmt.Sprintf("(\non %s 'docker pause $(docker ps -q)'\n", h.node) // PostgreSQL still writes its new rows
		script += fmt.Sprintf("on %s tar czSf - --numeric-owner -C / %s %s >%[1]s-data.tgz\n", h.node, h.data, h.others)
		script += fmt.Sprintf("on %s 'docker unpause $(docker ps -q --filter status=paused)'\n", h.node)
		if h.images != "" {
			script += fmt.Sprintf("on %s docker save %s | gzip >%[1]s-images.tgz\n", h.node, h.images)
		}
		script += ") & all+=($!)\n"
	}
	return dir, s.script(ctx, dir, script+`for one in "${all[@]}"; do wait $one; done; on m1 '`+resetFailed+stopEngine+archive+"cat /root/swarm.tgz' >swarm.tgz")
}

// withApplications makes the lab's backup block what init writes.
func withApplications(config string) string {
	return strings.Replace(config, "  swarm {", "  applications {}\n\n  swarm {\n    consistency = \"live\"", 1)
}

// withoutImages is withApplications that leaves the images out.
func withoutImages(config string) string {
	return strings.Replace(withApplications(config), "applications {}", `applications { images = "none" }`, 1)
}

// script runs a script on this machine, in which `on NODE COMMAND` is ssh.
func (s *swarm) script(ctx context.Context, dir, text string) error {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", `on() { ssh -F "$0" "$@"; }`+"\n"+text, s.lab.SSHConfig())
	cmd.Dir = dir
	var out bytes.Buffer
	cmd.Stdout = io.MultiWriter(&out, s.output)
	cmd.Stderr = cmd.Stdout
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: %s\n%s", err, text, &out)
	}
	return nil
}

// answersAfter empties all hosts, and returns after what time of a way the shop answers with this page,
// whatever the way goes on to do then.
func (s *swarm) answersAfter(ctx context.Context, dir, page string, way func(context.Context, *loss) error) (time.Duration, error) {
	if err := s.emptyHosts(ctx, dir); err != nil {
		return 0, err
	}
	return s.timeUntil(ctx, "the shop to answer", func(ctx context.Context) error {
		return way(ctx, &loss{target: "m1", others: s.managers[1:], dir: dir})
	}, func(ctx context.Context) bool {
		have, err := s.lab.Page(ctx, "m1", lab.ShopPort)
		if err == nil && have != page {
			time.Sleep(400 * time.Millisecond) // each answer counts thousands of files on the processors that the way needs
		}
		return have == page
	})
}

// replaceHosts destroys all hosts and boots empty ones.
func (s *swarm) replaceHosts(ctx context.Context) error {
	for _, node := range s.managers {
		if err := s.lab.Break(ctx, node, lab.Destroy, lab.BreakOptions{}); err != nil {
			return err
		}
	}
	for _, node := range s.managers {
		if err := s.lab.Heal(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// emptyHosts replaces all hosts, and leaves the operator only the first backup.
func (s *swarm) emptyHosts(ctx context.Context, dir string) error {
	if err := s.replaceHosts(ctx); err != nil {
		return err
	}
	if err := s.script(ctx, dir, "rm -rf state repository; cp -al saved repository; sync"); err != nil {
		return err
	}
	return s.calm(ctx, calmIn)
}

// shopByHand loads images and unpacks data on one host after another, and then restores the swarm as
// Docker's guide says. In the other order the services would start on empty volumes.
func (s *swarm) shopByHand(ctx context.Context, l *loss) error {
	script := ""
	for _, h := range shopHosts {
		if h.images != "" {
			script += fmt.Sprintf("on %s docker load -q <%[1]s-images.tgz\n", h.node)
		}
		for _, path := range []string{h.data, h.others} {
			if volume, is := strings.CutPrefix(path, "var/lib/docker/volumes/"); is {
				script += fmt.Sprintf("on %s docker volume create %s\n", h.node, volume)
			}
		}
		script += fmt.Sprintf("on %s tar xzf - --numeric-owner -C / <%[1]s-data.tgz\n", h.node)
	}
	if err := s.script(ctx, l.dir, script+"on m1 'cat >/root/swarm.tgz' <swarm.tgz"); err != nil {
		return err
	}
	return s.restoreByHand(ctx, l)
}
