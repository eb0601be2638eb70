package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab/objectstore"
	"github.com/requeen/requeen/internal/state"
)

const downloadsMethod = `The ordinary server has the schedule of ` + "`init -schedule hourly`" + `, and 40 backups. A month is calculated from measured runs:
690 ordinary ones with 12 changed files, 30 that also check and prune, and each application's drill every seven days.
One application on each image base is drilled, and stands for ten. A first drill also downloads the image.
The stored bytes are those of the first backup, and one run's uploads for each further one.`

const (
	drilledShare = 10 // one of so many applications is drilled
	sampledPacks = 32 // one of so many is read back, which the median of a few runs hides
	realBackups  = 6  // when the repository is measured; the backdated ones have no data of their own
	proofPattern = "requeen/*/proofs/*.json"
)

// measureDownloads measures the downloads of the first backup and of a month.
func (s *server) measureDownloads(ctx context.Context, r *report) error {
	if err := errors.Join(s.deploy(ctx), s.forgetBackups(ctx)); err != nil {
		return err
	}
	s.bucket.uploaded.Store(0)
	s.bucket.downloaded.Store(0)
	var excluded []string
	for i, a := range s.shape.Applications() {
		if i%drilledShare != 0 {
			excluded = append(excluded, strconv.Quote(a.Name))
		}
	}
	edit := fmt.Sprintf("/^  drill {/a exclude = [%s]\n/^  keep {/,/^  }/c keep { last = %d }", strings.Join(excluded, ", "), hourlyBackups)
	if err := s.installScheduleAt(ctx, "hourly", edit); err != nil {
		return err
	}
	r.add(compared("downloads of the first backup", "bytes", []float64{float64(s.bucket.downloaded.Load())}, "its uploads", []float64{float64(s.bucket.uploaded.Load())}, &Bound{Max: 0.1}))

	var first, hourly, daily, weekly hours
	var share, stored, estimate float64
	for _, step := range []func() error{
		func() error { return s.onHost(ctx, "systemctl stop 'requeen-schedule-*.timer'") },
		s.addOlderBackups,
		func() error { return s.hour(ctx, &first) },
		func() error { return errors.Join(s.hour(ctx, &hourly), s.hour(ctx, &hourly), s.hour(ctx, &hourly)) },
		func() error { return s.ageProofs(1) },
		func() error { return s.hour(ctx, &weekly) },
		func() error { return s.ageProofs(0) },
		func() error { return s.onHost(ctx, "rm -r $(find /var/lib/requeen -name .upkeep)") },
		func() (err error) { stored, share, err = s.storedBytes(); return err },
		func() error { return s.hour(ctx, &daily) },
		func() (err error) { estimate, err = s.estimatedDownloads(ctx); return err },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	uploads, days := spreadOf(hourly.uploads).Median, float64(state.CheckDays(int64(stored)))
	stored += uploads * (hourlyBackups - realBackups)
	upkeep := daily.downloads[0] - share // the shares differ, and add up to all that is stored
	runs, checks := 690*spreadOf(hourly.downloads).Median+30*upkeep+720*uploads/sampledPacks, 30*stored/days
	week := drilledShare * (weekly.afterManifest[0] - spreadOf(hourly.afterManifest).Median)
	firstWeek := drilledShare * (first.afterManifest[0] - daily.afterManifest[0])
	month := []float64{runs + checks + week*30/7}
	r.notes = append(r.notes, s.describe(), fmt.Sprintf("Of the month, runs take %.0f MB, checks %.0f MB and drills %.0f MB.", runs/1e6, checks/1e6, week*30/7/1e6))
	r.add(compared("downloads of a month", "bytes", month, "the stored bytes", []float64{stored}, &Bound{Max: 6}),
		compared("downloads of a month in which each image is new", "bytes", []float64{month[0] + firstWeek - week}, "the stored bytes", []float64{stored}, nil),
		compared("downloads of a month, as `status` estimates them", "bytes", []float64{estimate}, "measured", month, &Bound{Max: 2}),
		compared("requests of the server's hourly run", "requests", hourly.requests, "the aim", hourly.requestAim, &Bound{Max: 1, Below: true}))
	return nil
}

// addOlderBackups fills the repository with backdated copies of its one backup.
func (s *server) addOlderBackups() error {
	repository := filepath.Join(s.bucket.dir, "requeen")
	first, err := newestManifest(repository)
	for days := 1; days < hourlyBackups && err == nil; days++ {
		err = backdate(filepath.Join(repository, first.Cluster, first.ID), repository, days)
	}
	return errors.Join(err, objectstore.RecordETags(s.bucket.dir, filepath.Join(s.dir, "metadata", bucketName), manifestPattern))
}

// ageProofs makes the results of drills some weeks older. It fails unless each drilled application has one new proof.
func (s *server) ageProofs(weeks int) error {
	files, _ := filepath.Glob(filepath.Join(s.bucket.dir, proofPattern))
	if len(files) != 1 {
		return fmt.Errorf("the drills have left %d files of results", len(files))
	}
	var proofs []state.Proof
	text, err := os.ReadFile(files[0])
	if err := errors.Join(err, json.Unmarshal(text, &proofs)); err != nil {
		return err
	}
	proved := 0
	for i, p := range proofs {
		if p.Result == state.ProofPassed && time.Since(p.At) < 24*time.Hour {
			proved++
		}
		proofs[i].At = p.At.AddDate(0, 0, -7*weeks)
	}
	if proved != len(s.shape.Applications())/drilledShare {
		return fmt.Errorf("the drills have %d new proofs: %s", proved, text)
	}
	text, err = json.Marshal(proofs)
	return errors.Join(err, os.WriteFile(files[0], text, 0o600), objectstore.RecordETags(s.bucket.dir, filepath.Join(s.dir, "metadata", bucketName), proofPattern))
}

// storedBytes returns the size of the repository, and that of the packs which today's check reads.
func (s *server) storedBytes() (all, share float64, err error) {
	days := state.CheckDays(s.shape.Bytes)
	err = filepath.Walk(filepath.Join(s.bucket.dir, "requeen"), func(file string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		all += float64(info.Size())
		if isPack := filepath.Base(filepath.Dir(filepath.Dir(file))) == "data"; isPack {
			if n, _ := strconv.ParseInt(info.Name()[:8], 16, 64); n%days == time.Now().Unix()/(24*60*60)%days {
				share += float64(info.Size())
			}
		}
		return nil
	})
	return all, share, err
}

func (s *server) estimatedDownloads(ctx context.Context) (float64, error) {
	var seen struct {
		Repositories []struct {
			Downloads struct{ Runs, Checks, Drills float64 } `json:"monthly_downloads"`
		}
	}
	out, failed := s.command(ctx, s.config, "status", "-json").Output() // the stopped timer needs attention
	if err := json.Unmarshal(out, &seen); err != nil || len(seen.Repositories) == 0 {
		return 0, errors.Join(errors.New("status reports no repository"), err, failed)
	}
	d := seen.Repositories[0].Downloads
	return d.Runs + d.Checks + d.Drills, nil
}
