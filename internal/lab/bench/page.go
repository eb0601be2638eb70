package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	firstViewAim = 2 // seconds
	folderFiles  = 50_000
	folderSource = "/srv/folder"
)

// yearOnServer is the ordinary server with a year of backups, and a large folder in each.
type yearOnServer struct {
	*swarm
	config string // directory
	newest string // ID
}

// visit is how many seconds the views of the page, or the commands that answer the same, have taken in each round.
type visit struct{ first, verdicts, folder []float64 }

// pageViews measures how soon the page shows a year, and a large folder.
func (b *bench) pageViews(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionPage) {
		return nil
	}
	s, err := b.upAlone(ctx, labPage)
	if s != nil {
		defer s.down()
	}
	y := &yearOnServer{swarm: s}
	if err == nil {
		err = y.fill(ctx)
	}
	if err == nil {
		err = s.report(sectionPage, keep, func(r *report) error { return y.measure(ctx, r) })
	}
	return b.failed(sectionPage, err)
}

// fill deploys the server with few bytes, which the page does not read, and makes a year of one backup.
func (y *yearOnServer) fill(ctx context.Context) error {
	err := y.lab.DeployServer(ctx, lab.Server{Sources: y.amounts.sources, Bytes: 20_000_000, Rows: 100}, func(line string) { y.say("  %s", line) })
	if err != nil {
		return err
	}
	if _, err := y.lab.Run(ctx, "m1", fmt.Sprintf(`mkdir -p %[1]s && cd %[1]s && seq -f upload-%%06g.jpg %[2]d | while read -r f; do echo "$f" >"$f"; done &&
docker service update -q --no-resolve-image --mount-add type=bind,src=%[1]s,dst=/folder app20_web`, folderSource, folderFiles)); err != nil {
		return err
	}
	repository := filepath.Join(y.dir, "repository")
	if err := os.Mkdir(repository, 0o700); err != nil {
		return err
	}
	if y.config, err = y.initialize(ctx, "file://"+repository); err != nil {
		return err
	}
	if _, err := y.requeen(ctx, y.config, nil, "apply", "-auto-approve", "-backup"); err != nil {
		return err
	}
	m, err := newestManifest(repository)
	for day := 1; day < historyBackups && err == nil; day++ {
		err = backdate(filepath.Join(repository, m.Cluster, m.ID), filepath.Join(y.dir, "repository"), day, nil)
	}
	if y.newest = m.ID; err != nil {
		return err
	}
	return y.checkHistory(ctx, y.config)
}

func (y *yearOnServer) measure(ctx context.Context, r *report) error {
	var page, commands visit
	sides := []func() error{func() error { return y.byPage(ctx, &page) }, func() error { return y.byCommands(ctx, &commands) }}
	for round := range y.rounds(5) {
		for turn := range sides {
			if err := errors.Join(y.calm(ctx, calmIn), sides[(round+turn)%len(sides)]()); err != nil {
				return err
			}
		}
		y.say("page, round %d: first view %.2f s, verdicts %.2f s, folder %.2f s", round+1, page.first[round], page.verdicts[round], page.folder[round])
	}
	first := fmt.Sprintf("first view of %d backups of %d sources", historyBackups, y.amounts.sources)
	r.add(compared(first, "s", page.first, "`backup list`", commands.first, nil),
		compared(first, "s", page.first, "what it may take", slices.Repeat([]float64{firstViewAim}, len(page.first)), &Bound{Max: 1}),
		compared("until it has the verdicts", "s", page.verdicts, "`status`", commands.verdicts, nil),
		compared(fmt.Sprintf("first page of a folder of %d files", folderFiles), "s", page.folder, "`backup files`", commands.folder, &Bound{Max: 1}))
	return nil
}

// byPage starts requeen ui, and asks for each view until it has what a person waits for.
func (y *yearOnServer) byPage(ctx context.Context, v *visit) error {
	ctx, stop := context.WithTimeout(ctx, backIn)
	defer stop()
	cmd := y.command(ctx, y.config, "ui", "-browser=false")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, err := cmd.StdoutPipe()
	begin := time.Now()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	defer func() { stop(); _ = cmd.Wait() }()
	address, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return fmt.Errorf("requeen ui has printed no address: %w", err)
	}
	var text string
	await := func(view, wanted string, times *[]float64) {
		for err == nil && !strings.Contains(text, wanted) {
			if text, err = fetch(ctx, strings.TrimSpace(address)+view); err != nil {
				err = fmt.Errorf("waiting for %q on the page: %w", wanted, err)
			}
		}
		*times = append(*times, rounded(time.Since(begin).Seconds()))
	}
	await("", "Added to the repository", &v.first)
	await("", "Last good backup", &v.verdicts)
	begin = time.Now()
	await("files?"+url.Values{"backup": {y.newest}, "source": {"directory." + folderSource}}.Encode(), "Page 1 of", &v.folder)
	return err
}

func (y *yearOnServer) byCommands(ctx context.Context, v *visit) error {
	run := func(wanted string, times *[]float64, args ...string) error {
		e, err := y.requeen(ctx, y.config, nil, args...)
		if !strings.Contains(e.said, wanted) { // the exit status of status is its verdict
			return errors.Join(fmt.Errorf("requeen %s has not printed %q", strings.Join(args, " "), wanted), err)
		}
		*times = append(*times, rounded(e.took.Seconds()))
		return nil
	}
	return errors.Join(run(y.newest, &v.first, "backup", "list"), run("app20", &v.verdicts, "status"),
		run(fmt.Sprintf("upload-%06d.jpg", folderFiles), &v.folder, "backup", "files", y.newest, folderSource))
}

func fetch(ctx context.Context, address string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = errors.New(answer.Status)
	}
	return string(text), err
}
