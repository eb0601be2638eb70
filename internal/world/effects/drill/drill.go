// Package drill boots backups beside production, selects what a drill restores, and counts restored rows.
package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/source"
)

// Effects does the work of drills.
type Effects struct {
	Reach    *reach.Reach
	Keys     *keyring.Ring
	Contents *contents.Reader
}

const (
	// drillAddress is where the restored manager is in a drill: it has no other link.
	drillAddress = "127.0.0.1:2377"
	// drillEpoch is the epoch of a drill's cluster, which nobody else ever sees.
	drillEpoch = "drill"
	// A drill's engine gets so long to lead, and is asked this often.
	drillTimeout = 2 * time.Minute
	drillPause   = 200 * time.Millisecond
	// DrillLimit is how long a backup waits to be stored for its drill: a host may hang.
	DrillLimit = 10 * time.Minute
	// drillSkew is how far the host's clock may be off: an engine refuses certificates that are not valid yet (safety rule 25).
	drillSkew = 5 * time.Minute
)

// Stages of a drill, beside those of a store.
const (
	StageBoot    = "boot"
	StageCompare = "compare"
	StageData    = source.ProgressStageReadingData
)

// Drill boots a backup on a node's host, apart from everything there, and compares what comes up with what
// the backup holds; then it has the commands judge the data. The error is about the drill; what is wrong with
// the backup stands in the result.
func (e *Effects) Drill(ctx context.Context, b state.Backup, repo, node string, commands []ports.DrillCommand, progress func(ports.StoreProgress)) (state.Drill, error) {
	d, err := e.drillStored(ctx, repo, b, node, progress)
	if err != nil || len(b.Data) == 0 {
		return d, err
	}
	from, closed := e.Reach.OpenRepository(ctx, repo)
	if closed == nil {
		defer from.Close()
	}
	err = e.drillData(ctx, &d, dataDrill{backup: b.ID, data: b.Data, commands: commands, walRepository: from, open: func(ctx context.Context, d state.BackupData) (io.ReadCloser, error) {
		if closed != nil { // which takes nothing back of what the engine said
			return nil, closed
		}
		return from.OpenSource(ctx, b.ID, d)
	}}, progress)
	return d, err
}

// drillStored boots a backup of a repository.
func (e *Effects) drillStored(ctx context.Context, repo string, b state.Backup, node string, progress func(ports.StoreProgress)) (d state.Drill, err error) {
	began := e.Reach.Now()
	if _, err := privatedir.Sweep(); err != nil {
		return d, err
	}
	private, err := privatedir.New(ctx, "drill")
	if err != nil {
		return d, err
	}
	defer func() { err = errors.Join(err, private.Close()) }()
	op := ports.Operation{Node: node, Repository: repo, Backup: b.ID}
	source, err := e.Contents.FetchSwarmDirectory(ctx, private, op, progress)
	if errors.Is(err, repoerr.ErrDigest) {
		if _, there, unknown := e.Contents.Find(ctx, repo, b.ID); there && unknown == nil { // else somebody has removed it meanwhile
			return state.Drill{At: began.UTC().Truncate(time.Second), Node: node, Problem: contents.Damage(err), Damaged: true}, nil
		}
	}
	if err != nil {
		return d, err
	}
	nodeKey, err := swarmcopy.ReadNodeTLSKey(source)
	if err != nil {
		return d, fmt.Errorf("the node key can't be read: %w", err)
	}
	key, err := e.Keys.KeyThatOpens(nodeKey, op)
	if err != nil {
		return d, err
	}
	return e.drill(ctx, node, b.EngineVersion, source, filepath.Join(private.Dir(), "prepared"), key, began, progress)
}

// drill boots the swarm directory in source, of an engine of the version made, and makes a new one of it in out.
// began is when the way from the backup to a swarm began.
func (e *Effects) drill(ctx context.Context, node, made, source, out string, key []byte, began time.Time, progress func(ports.StoreProgress)) (state.Drill, error) {
	d := state.Drill{At: began.UTC().Truncate(time.Second), Node: node}
	h, err := e.Reach.Host(node)
	if err != nil {
		return d, err
	}
	facts, err := h.Probe(ctx, host.ProbeOptions{Service: e.Reach.Nodes[node].DockerUnit})
	if err != nil && !errors.Is(err, host.ErrIncomplete) {
		return d, err
	}
	if skew := facts.Host.ClockSkew.Abs(); skew > drillSkew {
		return d, fmt.Errorf("%s's clock differs by %s, and an engine there may refuse the swarm's certificates for that", node, skew.Round(time.Second))
	}
	progress(ports.StoreProgress{Stage: StageBoot})
	prepared, err := raftdir.Prepare(ctx, source, out, raftdir.Preparation{UnlockKey: key, Address: drillAddress, Epoch: drillEpoch,
		KeepTail: true, Now: e.Reach.Now().Add(facts.Host.ClockSkew), RenewIfExpired: true})
	var wrong *raftdir.Error
	if errors.As(err, &wrong) && !errors.Is(err, raftdir.ErrPrepared) && !reach.MatchesAnyError(err, contents.Untried) {
		d.Problem = "no swarm directory can be made of it: " + wrong.Error()
		return d, nil
	}
	if err != nil {
		return d, err
	}
	want, err := raftdir.Inventory(ctx, out, nil)
	if err != nil {
		return d, err
	}
	d.EngineVersion, err = boots(ctx, h, cmp.Or(facts.Host.Service.Unit, "docker.service"), out, func(ctx context.Context, c *engine.Client) (bool, error) {
		progress(ports.StoreProgress{Stage: StageCompare})
		err := compared(ctx, c, want, &d)
		d.Took = e.Reach.Now().Sub(began).Round(time.Millisecond)
		return err == nil && d.Problem == "", err
	})
	if refused, is := errors.AsType[*unbootable](err); is {
		d.Problem, err = refused.Error(), nil
	}
	if err == nil {
		err = noJudge(&d, made, prepared.NotRenewed)
	}
	return d, err
}

// noJudge takes back what an engine has against a backup where it could not know better: one that is older than the
// engine of the backup may not know what that wrote, and none can renew a certificate whose CA is elsewhere.
func noJudge(d *state.Drill, made string, notRenewed error) error {
	said := d.Problem
	switch {
	case said == "":
		return nil
	case state.IsNewerEngineMajorMinor(made, d.EngineVersion):
		d.Problem = ""
		return fmt.Errorf("the engine of %s is too old to judge the backup: it is %s, and the backup was made with %s. It said: %s", d.Node, d.EngineVersion, made, said)
	case notRenewed != nil:
		d.Problem = ""
		return fmt.Errorf("the backup's node certificate has expired, and in a drill no engine can reach the CA that renews it. It said: %s", said)
	}
	return nil
}

// compared notes what a drill's engine lacks. A list that was cut says nothing of the backup.
func compared(ctx context.Context, c *engine.Client, want state.Inventory, d *state.Drill) error {
	have, err := c.Inventory(ctx)
	if err == nil {
		d.Problem = contents.DescribeMissingObjects(have, want)
	}
	return err
}

// unbootable tells that an engine that ran did not make a cluster of a directory.
type unbootable struct{ error }

// boots starts an engine on a prepared directory, has it make a cluster of that, and calls f once it leads, which
// tells whether everything came back. It gives the engine's version, once that answered.
func boots(ctx context.Context, h host.Machine, service, dir string, f func(context.Context, *engine.Client) (bool, error)) (version string, err error) {
	size, err := swarmcopy.TarSize(dir)
	if err != nil {
		return "", err
	}
	archive := swarmcopy.StreamAsTar(dir)
	defer func() { _ = archive.CloseWithError(context.Canceled) }()
	drill, err := h.BeginDrill(ctx, service, size, archive)
	if err != nil {
		return "", err
	}
	given, whole := false, false
	defer func() { err = drillVerdict(given, whole, err, drill.Close()) }()
	client, err := engine.New(drill.Dial)
	if err != nil {
		return "", err
	}
	defer client.Close()
	client.Node = "of a drill on " + h.Target().Name
	if version, err = answers(ctx, client); err != nil {
		return "", fmt.Errorf("the second engine does not answer: %w", err)
	}
	given = true // until now it knew nothing of the backup
	if err := leads(ctx, client); err != nil {
		return version, cmp.Or(ctx.Err(), err)
	}
	whole, err = f(ctx, client)
	return version, err
}

// drillVerdict is what came of a drill that failed with err, and whose unit then ended with ended. Only what an
// engine does with a backup that it was given speaks against that. Where everything came back, it does not matter any
// more how the unit was ended, or whether the host could still tell.
func drillVerdict(given, whole bool, err, ended error) error {
	switch {
	case whole && !errors.Is(ended, host.ErrDrillEnded):
		return nil
	case err == nil:
		return ended
	case given && errors.Is(ended, host.ErrDrillEnded): // it says why
		return &unbootable{ended}
	case ended != nil && !errors.As(err, new(*unbootable)):
		return ended
	}
	return err
}

// answers waits until an engine that was just started tells its version.
func answers(ctx context.Context, c *engine.Client) (version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, drillTimeout)
	defer cancel()
	info, err := c.Info(ctx)
	return info.Version, err
}

// leads has an engine make a cluster of what it finds, and waits until it leads.
func leads(ctx context.Context, c *engine.Client) error {
	ctx, cancel := context.WithTimeoutCause(ctx, drillTimeout, fmt.Errorf("the second engine did not lead within %s: that host may be too slow for a drill", drillTimeout))
	defer cancel()
	_, refused := c.Init(ctx, engine.InitRequest{ForceNewCluster: true, AdvertiseAddr: drillAddress})
	if errors.Is(refused, engine.ErrUndecided) || errors.Is(refused, engine.ErrUnreachable) {
		refused = nil // whether it leads is looked at
	}
	for {
		nodes, err := c.Nodes(ctx)
		switch {
		case err == nil && reach.LeaderAddress(nodes) != "":
			return nil // also where it took no settings: a CA outside can't be asked from here
		case errors.Is(err, engine.ErrUnreachable):
			return err
		case refused != nil && errors.Is(err, engine.ErrNotManager):
			return &unbootable{fmt.Errorf("the engine made no cluster of it: %w", refused)}
		}
		if wait.Sleep(ctx, drillPause) != nil {
			return context.Cause(ctx)
		}
	}
}

// Drilled boots a copy before it is stored, and notes that in its manifest. One that does not come back
// whole is suspect; where the drill can't be tried, or not within limit, nothing is known of it.
func (e *Effects) Drilled(ctx context.Context, limit time.Duration, c swarmcopy.SwarmDirectoryCopy, key []byte, req ports.StoreRequest, b *state.Backup, progress func(ports.StoreProgress)) error {
	if req.Drill == "" {
		return nil
	}
	out := c.ExtractedDir + ".drill"
	call, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the drill did not end within %s", limit))
	defer cancel()
	d, err := e.drill(call, req.Drill, b.EngineVersion, filepath.Join(c.ExtractedDir, "swarm"), out, key, e.Reach.Now(), progress)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if call.Err() != nil {
		err = context.Cause(call)
	}
	if err != nil {
		d.Problem, d.Untried = "", err.Error()
	} else if err := e.drillAhead(ctx, &d, req, progress); err != nil {
		return err
	}
	b.Checked = &state.Checks{Drill: &d}
	switch {
	case d.Whole():
		b.Checked.Boot = d.At
	case d.Problem != "":
		b.Suspect = append(b.Suspect, d.Doubt())
	}
	return os.RemoveAll(out)
}
