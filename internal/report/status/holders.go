package status

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Holder is a container that a recovery left on a host so that anonymous volumes
// stay, judged.
type Holder struct {
	Node string `json:"node"`
	state.VolumeHolder
	// Superfluous tells that the recovery is over: the container may go, and its
	// volumes stay.
	Superfluous bool   `json:"superfluous"`
	Why         string `json:"why"`              // it may go, or is kept
	Remedy      string `json:"remedy,omitempty"` // what makes a kept one superfluous
}

// Holders judges the containers that hold volumes on the declared hosts, in the
// order of the hosts.
func Holders(cfg *schema.Config, st *state.State) []Holder {
	var list []Holder
	for _, h := range st.Hosts {
		for _, v := range h.VolumeHolders {
			l := Holder{Node: h.Name, VolumeHolder: v}
			l.Superfluous, l.Why, l.Remedy = judgeHolder(v, cfg, st, h)
			list = append(list, l)
		}
	}
	return list
}

// judgeHolder goes by whether what the volumes are held against has happened: the
// swarm that came of the recovery leads, and its word has reached the host's engine.
// No backup counts, for none holds volumes, and they stay.
func judgeHolder(v state.VolumeHolder, cfg *schema.Config, st *state.State, h state.Host) (superfluous bool, why, remedy string) {
	if v.State != "created" {
		return false, "somebody started it, so requeen does not delete it", "Check what it does, then delete it by hand: docker rm " + v.Name
	}
	for _, r := range h.Recoveries {
		switch {
		case r.ID != v.Recovery && r.Held:
			return false, "recovery " + r.ID + " still keeps Docker stopped on that host", "To continue the recovery: requeen plan"
		case r.ID != v.Recovery:
		case r.Cluster != "" && r.Cluster != cfg.Cluster.Name:
			return false, fmt.Sprintf("it belongs to the cluster %q", r.Cluster),
				"With that cluster's configuration, run: requeen -chdir=DIR host cleanup"
		case r.Idle():
			return false, "its recovery stopped on this host before it replaced anything", "To delete it: requeen abandon"
		case r.Held || r.Phase != state.RecoveryLifted:
			return false, fmt.Sprintf("its recovery has not finished on this host (%s)", phaseWords(r.Phase)), "To continue the recovery: requeen plan"
		}
	}
	if st.Swarm == nil || plan.Leader(cluster.Join(cfg, st)) == "" {
		return false, "the swarm has no leader now, so its recovery may not have finished", "To see how the swarm can be recovered: requeen plan"
	}
	if !h.Engine.Active() {
		return false, "Docker on that host is not in the swarm yet and may still delete containers", "To see how the host can rejoin: requeen plan"
	}
	return true, "its recovery has finished", ""
}

// volumeHolder tells one as what a recovery left: a note, for nothing is wrong.
func (j *judge) volumeHolder(l Holder) {
	made := ""
	if !l.CreatedAt.IsZero() {
		made = " " + ago(j.in.Now, l.CreatedAt)
	}
	text := fmt.Sprintf("Container %s on %s protects %s from deletion. Recovery %s created it%s.",
		l.Name, l.Node, volumeWords(l.Volumes), l.Recovery, made)
	if l.Superfluous {
		j.note(volumeHoldingContainersSummary.topicAbout(), "", l.Node, text+" "+words.Capital(l.Why)+".", "To delete the container and keep the volumes: requeen host cleanup")
		return
	}
	j.note(volumeHoldingContainersSummary.topicAbout(), "", l.Node, text+" It is kept: "+l.Why+".", l.Remedy)
}

// volumeWords names volumes.
func volumeWords(names []string) string {
	switch len(names) {
	case 0:
		return "no volume"
	case 1:
		return "the anonymous volume " + names[0]
	}
	return "the anonymous volumes " + strings.Join(names, ", ")
}
