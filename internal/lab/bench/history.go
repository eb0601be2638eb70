package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

const (
	historyBackups  = 365
	historyServices = 25 // each has two volumes
)

// history measures what a year of backups adds to a plan.
func (b *bench) history(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionHistory) {
		return nil
	}
	b.machine = thisMachine()
	s, err := b.up(ctx, labHistory, 1, 3)
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	if err := s.runWithVolumes(ctx, historyServices); err != nil {
		return err
	}
	many := fmt.Sprintf("%d backups of %d sources", historyBackups, 2*historyServices)
	ways := []*planWay{{what: "one backup"}, {what: many}, {what: many + ", signed"}}
	if err := s.fillHistories(ctx, ways[0], ways[1], ways[2]); err != nil {
		return err
	}
	if err := s.planInTurn(ctx, ways, b.rounds(5)); err != nil {
		return err
	}
	var rows []Row
	for _, way := range ways[1:] {
		rows = append(rows, Row{What: way.what, Ours: Series{"plan", "s", way.times}, Other: Series{ways[0].what, "s", ways[0].times}, Aim: &Bound{Max: 2}})
	}
	return keep(s.section(sectionHistory, s.engine, nil, rows))
}

// fillHistories makes a backup in the repository of one, and a year of it in those of the others.
func (s *swarm) fillHistories(ctx context.Context, one, unsigned, signed *planWay) error {
	private, public, err := encryption.NewSignKey(rand.Reader)
	if err != nil {
		return err
	}
	key, err := encryption.SignKey{Text: func() string { return private }}.Private([]string{public})
	if err != nil {
		return err
	}
	keepAll := func(text string) string {
		return strings.Replace(withoutImages(text), "  swarm {", fmt.Sprintf("  keep { last = %d }\n\n  swarm {", historyBackups), 1)
	}
	if one.dir, err = s.configure("one", keepAll); err != nil {
		return err
	}
	if _, err := s.requeen(ctx, one.dir, nil, "apply", "-auto-approve"); err != nil {
		return err
	}
	if unsigned.dir, err = s.configure("unsigned", keepAll); err != nil {
		return err
	}
	signed.dir, err = s.configure("signed", func(text string) string {
		return strings.Replace(keepAll(text), "  recipients =", fmt.Sprintf("  verify_key = [%q]\n  recipients =", public), 1)
	})
	if err != nil {
		return err
	}
	manifests, _ := filepath.Glob(filepath.Join(one.dir, "repository", labHistory, "*", layout.ManifestName))
	if len(manifests) != 1 {
		return fmt.Errorf("one backup was expected in %s, and there are %d", one.dir, len(manifests))
	}
	backup := filepath.Dir(manifests[0])
	for day := range historyBackups {
		if err := errors.Join(backdate(backup, filepath.Join(unsigned.dir, "repository"), day, nil), backdate(backup, filepath.Join(signed.dir, "repository"), day, key)); err != nil {
			return err
		}
	}
	return errors.Join(s.checkHistory(ctx, unsigned.dir), s.checkHistory(ctx, signed.dir))
}

// backdate puts a backup into the repository in dir, as one that is some days
// older. Its objects are hard links.
func backdate(backup, dir string, days int, key ed25519.PrivateKey) error {
	m, err := readManifest(filepath.Join(backup, layout.ManifestName))
	if err != nil {
		return err
	}
	times := []*time.Time{&m.TakenAt, &m.UploadedAt, &m.VerifiedAt}
	for i := range m.Data {
		times = append(times, &m.Data[i].TakenAt)
	}
	for _, at := range times {
		*at = at.AddDate(0, 0, -days)
	}
	m.ID = layout.NewID(m.TakenAt, rand.Reader)
	place := filepath.Join(dir, m.Cluster, m.ID)
	if err := os.MkdirAll(place, 0o700); err != nil {
		return err
	}
	for _, o := range m.Stored {
		if err := os.Link(filepath.Join(backup, o.Name), filepath.Join(place, o.Name)); err != nil {
			return err
		}
	}
	var data []byte
	if key != nil {
		if data, err = json.Marshal(m); err != nil {
			return err
		}
		if m.Signature, err = encryption.Sign(data, key); err != nil {
			return err
		}
	}
	if data, err = json.MarshalIndent(m, "", "  "); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(place, layout.ManifestName), data, 0o600)
}

func readManifest(file string) (m state.Backup, err error) {
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	return m, err
}

// checkHistory fails unless requeen accepts every backup: one that it refuses would cost a plan less.
func (s *swarm) checkHistory(ctx context.Context, dir string) error {
	e, err := s.requeen(ctx, dir, nil, "backup", "list", "-json")
	if err != nil {
		return err
	}
	if strings.Count(e.said, `"swarm_id"`) < historyBackups || strings.Contains(e.said, `"problem"`) {
		return fmt.Errorf("requeen does not list %d good backups in %s:\n%.2000s", historyBackups, dir, e.said)
	}
	return nil
}
