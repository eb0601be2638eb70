package operation

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// here is what is at hand on this machine. A session that reaches no host, since it
// plans from a file, is made where no secret needs to be, and says nothing of it.
func (s *Session) here(st *state.State) plan.Here {
	if s.pool == nil {
		return plan.Here{}
	}
	h := plan.Here{Known: true, CannotSign: map[string]string{}, IdentityOn: map[string]string{}, OpensNone: map[string][]string{}}
	h.CannotDecrypt, h.Unset = map[string]string{}, unsetVariables(s.cfg)
	h.LoginLacks, h.CannotStore = s.loginLacks, s.cannotStore
	node := nodeHere(s.cfg, st)
	for _, r := range s.cfg.Repositories {
		if why := CannotDecrypt(r); why != "" {
			h.CannotDecrypt[r.Name] = why
		}
		if why := cannotSign(s.cfg, r); why != "" {
			h.CannotSign[r.Name] = why
		}
		if _, err := os.Stat(r.Identity); node != "" && r.Identity != "" && err == nil {
			h.IdentityOn[r.Name] = node
		}
		if keys := opensNone(r); len(keys) > 0 {
			h.OpensNone[r.Name] = keys
		}
	}
	if key := s.cfg.Cluster.UnlockKey; key.Known() {
		h.UnlockKey = raftdir.Fingerprint([]byte(key.Reveal()))
	}
	return h
}

// CannotDecrypt says why a repository's identity file can't be used, "" where it can or none is declared.
func CannotDecrypt(r schema.Repository) string {
	if r.Identity == "" {
		return ""
	}
	_, err := encryption.LoadIdentities(r.Identity)
	return causeOf(err)
}

// unsetVariables returns the environment variables that the configuration or a schedule asks for in vain.
func unsetVariables(cfg *schema.Config) []string {
	names := slices.Clone(cfg.Outside.Environment)
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			names = append(names, b.Schedule.Environment...)
		}
	}
	return slices.DeleteFunc(lists.Set(names), func(name string) bool {
		_, isSet := os.LookupEnv(name)
		return isSet
	})
}

// opensNone gives the public keys of a repository's identity where it is at hand and belongs to none of
// the recipients, as where these were copied from an example.
func opensNone(r schema.Repository) []string {
	if r.Identity == "" || len(r.Recipients) == 0 {
		return nil
	}
	sealed, err := encryption.EncryptSmall(r.Recipients, []byte("to be opened"))
	if err == nil {
		_, err = encryption.DecryptSmall(r.Identity, sealed)
	}
	if !errors.Is(err, repoerr.ErrWrongIdentity) {
		return nil
	}
	keys, _ := encryption.PublicKeys(r.Identity) // which was just read
	return keys
}

// cannotSign says why the private key of a repository does not serve here.
func cannotSign(cfg *schema.Config, r schema.Repository) string {
	err := repository.CanSign(catalog.RepositoryOptions(cfg, r, ""))
	if err != nil && r.SignKey.Set() && !r.SignKey.Known() {
		return "the value of its sign_key is not known here"
	}
	return causeOf(err)
}

// causeOf returns a repository's error without its remedy, "" for none.
func causeOf(err error) string {
	var told *repoerr.Error
	switch {
	case err == nil:
		return ""
	case !errors.As(err, &told):
		return err.Error()
	case told.Cause != nil:
		return told.What + ": " + told.Cause.Error()
	}
	return told.What
}

func bootHere() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(bytes.TrimSpace(id))
}

// nodeHere is the declared node that is this machine, "" where none is.
func nodeHere(cfg *schema.Config, st *state.State) string {
	id, err := os.ReadFile("/etc/machine-id")
	machine := string(bytes.TrimSpace(id))
	boot := bootHere() // clones of an image may have one machine ID
	for _, n := range cfg.Nodes {
		h := st.Host(n.Name)
		if n.Connection.Local || err == nil && machine != "" && h != nil && h.MachineID == machine && h.BootID == boot {
			return n.Name
		}
	}
	return ""
}

// escrow tells beside which backups the unlock key is stored: safety copies are
// treated as the backups are, where any block asks for it.
func escrow(cfg *schema.Config) map[string]bool {
	of := map[string]bool{}
	for _, b := range cfg.Backups {
		of[b.Name] = b.KeyEscrow
		of[""] = of[""] || b.KeyEscrow
	}
	return of
}

// restoring is a backup that a saved plan restores, noted beside the journals so that
// no prune from this machine removes it while that plan may be begun.
type restoring struct {
	Backup string    `json:"backup"` // its ID
	Until  time.Time `json:"until"`  // when the plan expires, UTC
}

func (s *Session) restoresDir() string {
	return filepath.Join(s.journal, s.cfg.Cluster.Name, "restores")
}

// noteRestore notes what a plan restores that is written to a file.
func (s *Session) noteRestore(p *plan.Plan) error {
	until := p.BegunUntil()
	if s.journal == "" || until.IsZero() || p.AsOf != "" { // no removal changes the past
		return nil
	}
	for _, id := range restoredBy(p) {
		data, err := json.Marshal(restoring{id, until.UTC()})
		if err == nil {
			err = os.MkdirAll(s.restoresDir(), 0o700)
		}
		if err == nil {
			err = atomicfile.Write(filepath.Join(s.restoresDir(), id+".json"), append(data, '\n'))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoredBy are the backups that a plan restores a swarm or data from.
func restoredBy(p *plan.Plan) (ids []string) {
	if p.Recovery != nil && p.Recovery.Rung == plan.RungRestore && p.Recovery.Backup != "" {
		ids = append(ids, p.Recovery.Backup)
	}
	for _, step := range p.Steps {
		if r := step.DataRestore; r != nil && !slices.Contains(ids, r.Backup) {
			ids = append(ids, r.Backup)
		}
		if o := step.Objects; o != nil && !slices.Contains(ids, o.Backup) {
			ids = append(ids, o.Backup)
		}
	}
	return ids
}

// unreadableRestoreHold is how long a damaged note protects its backup, since the plan's expiry is not known.
const unreadableRestoreHold = 30 * 24 * time.Hour

// unreadableRestore rebuilds a damaged note from the name and the time of its file.
func unreadableRestore(e os.DirEntry) restoring {
	id, isNote := strings.CutSuffix(e.Name(), ".json")
	info, err := e.Info()
	if err != nil || !isNote {
		return restoring{}
	}
	return restoring{Backup: id, Until: info.ModTime().Add(unreadableRestoreHold)}
}

// Restores are the backups that saved plans of this machine, and runs that were cut,
// restore. A run whose journal is broken can't be continued, and so needs no backup.
func (s *Session) Restores(now time.Time) (ids []string) {
	entries, _ := os.ReadDir(s.restoresDir())
	for _, e := range entries {
		r, err := readJSONFile[restoring](filepath.Join(s.restoresDir(), e.Name()))
		if err != nil || r.Backup == "" {
			r = unreadableRestore(e)
		}
		if now.Before(r.Until) {
			ids = append(ids, r.Backup)
		}
	}
	runs, _ := s.InterruptedRuns()
	for _, c := range runs { // one that replaced nothing and is too old is given up
		if c.Broken != nil {
			continue
		}
		if until := c.Plan.BegunUntil(); c.replaced() || until.IsZero() || now.Before(until) {
			ids = append(ids, restoredBy(c.Plan)...)
		}
	}
	return ids
}

// hereAnd is what is at hand, what this machine is about to restore, and where it could begin no
// backup lately.
func (s *Session) hereAnd(st *state.State, now time.Time) plan.Here {
	h := s.here(st)
	if s.pool != nil && s.journal != "" { // a plan from a file is the same anywhere
		h.Restoring, h.Refusing = s.Restores(now), apply.Refusing(s.journal, s.cfg.Cluster.Name, now)
	}
	return h
}
