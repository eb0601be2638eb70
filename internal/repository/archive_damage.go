package repository

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// recordedArchiveDamage is an error whose damage the manifests have, for the sources that it affects.
type recordedArchiveDamage struct{ error }

func (e *recordedArchiveDamage) Unwrap() error { return e.error }

// recordArchiveDamage marks the sources in an archive of the backup id as damaged if err reports that, in every backup that
// shares the archive. Otherwise the next plan would choose them again. The result wraps err.
func (r *Repository) recordArchiveDamage(ctx context.Context, id string, o state.StoredObject, err error) error {
	if !errors.Is(err, repoerr.ErrDigest) || o.InRestic() {
		return err
	}
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	f := ResticDamageFinding{ResticName: r.name, Cause: "the archive " + o.Name + " differs from its manifest",
		DamageByBackupID: map[string]state.Damage{}}
	all, _ := r.List(ctx) // If the storage can't be listed, its manifests can't be updated either.
	holdsSources := false
	for _, b := range all {
		sources := lists.Filter(b.Data, func(d state.BackupData) bool { return d.Object == o.Name })
		damage := state.Damage{At: r.clock.Now().UTC(), Cause: f.Cause, Sources: lists.Map(sources, state.BackupData.ID)}
		if hasArchive := b.ID == id || o.Shared; !hasArchive || b.Problem != nil || len(sources) == 0 {
			continue
		}
		if holdsSources = true; !b.AddDamage(damage) {
			continue
		}
		f.Node, f.DamageByBackupID[b.ID] = sources[0].Node, *b.Checked.Damage
		if err := r.updateManifestCheckResults(ctx, b.ID, func(m *state.Backup) bool { return m.AddDamage(damage) }); err != nil {
			f.ManifestUpdateErr = err
		}
	}
	if len(f.DamageByBackupID) > 0 && r.opts.OnDamage != nil {
		r.opts.OnDamage(f)
	}
	if holdsSources && f.ManifestUpdateErr == nil {
		return &recordedArchiveDamage{err}
	}
	return err
}
