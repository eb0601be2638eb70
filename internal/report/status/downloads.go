package status

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Downloads is an estimate of the bytes that schedules download from a remote repository in 30 days.
type Downloads struct {
	Runs   int64 `json:"runs"`   // bytes downloaded by the backup runs themselves
	Checks int64 `json:"checks"` // bytes downloaded by the daily check of older data
	Drills int64 `json:"drills"` // bytes downloaded by the drills of unchanged applications
}

// downloadBytesPerRun is roughly how much one backup run downloads for listings, manifests, indexes and directories.
const downloadBytesPerRun = 1e6

// notableMonthlyDownloadBytes is the monthly volume from which downloads may cost money, or reach a provider's limit.
const notableMonthlyDownloadBytes = 10e9

// IsWorthReducing reports whether the downloads are large enough for advice on reducing them.
func (d Downloads) IsWorthReducing() bool {
	return d.Runs+d.Checks+d.Drills >= notableMonthlyDownloadBytes
}

// String returns a sentence with the total downloads, and names the setting that would reduce them most.
func (d Downloads) String() string {
	setting := "schedule { every }"
	if d.Drills > d.Runs {
		setting = "drill { repeat_after }"
	}
	return "Downloads: about " + words.Size(d.Runs+d.Checks+d.Drills) + " a month. To download less, increase " + setting + "."
}

// addBackupBlock adds the monthly downloads of backup block b from repository r. stored is the size of the repository,
// data is the size of the applications' data without images, and readBack is how much each run reads back to verify it.
func (d *Downloads) addBackupBlock(b *schema.Backup, r *schema.Repository, stored, data, readBack int64) {
	if r == nil || strings.HasPrefix(r.URL, "file:") || b.Schedule == nil {
		return
	}
	monthly := func(bytes int64, every time.Duration) int64 { return int64(float64(bytes) * 30 * 24 / every.Hours()) }
	if d.Runs += monthly(downloadBytesPerRun+readBack, b.Schedule.Period()); b.Incremental {
		d.Checks += 30 * stored / state.CheckDays(stored)
	}
	if budget := b.DrillBudget; budget != nil && b.Places()[0] == r.Name {
		d.Drills += min(monthly(min(data, stored), max(budget.Interval(), b.Schedule.Period())), 30e9*budget.Gigabytes)
	}
}

// EstimateInitialDownloads estimates the monthly downloads of a configuration that has no backups yet, from the sizes of its
// sources.
func EstimateInitialDownloads(cfg *schema.Config, used *Applications) (d Downloads) {
	b := &cfg.Backups[0]
	isData := func(p document.UnprotectedSource) bool { return !strings.HasPrefix(p.Source, "image.") }
	data := TotalKnownBytes(lists.Filter(used.Pending, isData))
	readBack := data
	if b.Incremental {
		readBack = 0
	}
	d.addBackupBlock(b, cfg.Repository(b.Repository), data, data, readBack)
	return d
}

// estimateMonthlyDownloads estimates the monthly downloads from a repository, based on the newest backup of each block. It
// assumes that an S3 bucket verifies checksums itself.
func (j *judge) estimateMonthlyDownloads(r state.Repository) (d Downloads) {
	for _, b := range j.in.Config.Backups {
		own := lists.Filter(r.Backups, func(o state.Backup) bool { return o.Backup == b.Name && o.Kind == state.KindRegular })
		if len(own) == 0 || !slices.Contains(b.Places(), r.Name) {
			continue
		}
		var data, readBack int64
		for _, held := range lists.Filter(own[0].Data, func(held state.BackupData) bool { return held.Image == nil }) {
			data += held.Bytes
		}
		isVerifiedByReading := !strings.HasPrefix(r.URL, "s3:") && !b.Direct
		isSourceOfCopies := len(b.Copies) > 1 && b.Copies[0] == r.Name
		readsPacks := isVerifiedByReading || isSourceOfCopies
		for _, o := range lists.Filter(own[0].Stored, func(o state.StoredObject) bool { return !o.Shared }) {
			if readBack += o.Size; readsPacks && len(own) > 1 { // the first backup adds everything, so it is not typical
				readBack += o.Snapshot.Added
			}
		}
		d.addBackupBlock(&b, j.in.Config.Repository(r.Name), r.Usage.Bytes, data, readBack)
	}
	return d
}
