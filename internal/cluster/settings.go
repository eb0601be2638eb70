package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Setting is one declared setting beside the swarm's.
type Setting struct {
	Name       string // in the configuration
	Want, Have string
	flag       string // of docker swarm update; empty where it has none
}

// clusterDifferences compares auto-lock, the settings, and what a swarm keeps
// from its making.
func (dr *Drift) clusterDifferences() []Unmet {
	want, have := dr.Declared.Cluster, dr.Observed.Swarm
	var list []Unmet
	if want.Autolock != nil && *want.Autolock != have.Autolock {
		list = append(list, Unmet{Code: diag.SwarmDiffers, About: GoalAutolock(*want.Autolock),
			Reason: fmt.Sprintf("cluster.autolock is declared as %t, but auto-lock is %s in the swarm.", *want.Autolock, words.OnOff(have.Autolock)),
			Remedy: OnManager(fmt.Sprintf("docker swarm update --autolock=%t", *want.Autolock)) + autolockNote(*want.Autolock)})
	}
	if have.Settings == nil {
		return list
	}
	settings, _ := SettingDifferences(dr.Declared, dr.Observed)
	if u, differs := settingsUnmet(settings); differs {
		list = append(list, u)
	}
	return append(list, dr.immutableSettingDifferences()...)
}

// GoalAutolock is the goal that auto-lock is as declared.
func GoalAutolock(on bool) Goal { return Goal{Aspect: HasAutolock, Value: words.OnOff(on)} }

// GoalSettings is the goal that the settings are as declared.
var GoalSettings = Goal{Aspect: HasSettings}

func autolockNote(on bool) string {
	if on {
		return " (it prints the unlock key: store that key together with the backups' key)"
	}
	return ""
}

// SettingDifferences returns the declared settings that differ in the swarm, in the order of the configuration
// language, and the change that applies them.
func SettingDifferences(cfg *schema.Config, st *state.State) (list []Setting, change state.SwarmChange) {
	want, have := cfg.Cluster.Settings, st.Swarm.Settings
	list = compare(list, &change.TaskHistoryLimit, "task_history_limit", want.TaskHistoryLimit, have.TaskHistoryLimit, "--task-history-limit")
	list = compare(list, &change.CertExpiry, "cert_expiry", want.CertExpiry, have.CertExpiry, "--cert-expiry")
	list = compare(list, &change.SnapshotInterval, "snapshot_interval", want.SnapshotInterval, have.SnapshotInterval, "--snapshot-interval")
	list = compare(list, &change.LogEntriesForSlowFollowers, "log_entries_for_slow_followers", want.LogEntriesForSlowFollowers, have.LogEntriesForSlowFollowers, "")
	list = compare(list, &change.HeartbeatTick, "heartbeat_tick", want.HeartbeatTick, have.HeartbeatTick, "")
	list = compare(list, &change.ElectionTick, "election_tick", want.ElectionTick, have.ElectionTick, "")
	list = compare(list, &change.DispatcherHeartbeat, "dispatcher_heartbeat", want.DispatcherHeartbeat, have.DispatcherHeartbeat, "--dispatcher-heartbeat")
	return list, change
}

// compare adds a setting that is declared otherwise than the swarm has it.
func compare[T comparable](list []Setting, change **T, name string, want *T, have T, flag string) []Setting {
	if want == nil || *want == have {
		return list
	}
	value := *want
	*change = &value
	return append(list, Setting{name, show(value), show(have), flag})
}

func show(v any) string {
	if d, ok := v.(time.Duration); ok {
		text := d.String() // 24h0m0s
		for _, zero := range []string{"m0s", "h0m"} {
			if strings.HasSuffix(text, zero) {
				text = text[:len(text)-2]
			}
		}
		return text
	}
	return fmt.Sprint(v)
}

func settingsUnmet(list []Setting) (Unmet, bool) {
	if len(list) == 0 {
		return Unmet{}, false
	}
	var parts, flags, none []string
	for _, s := range list {
		parts = append(parts, fmt.Sprintf("%s is %s, but %s is declared", s.Name, s.Have, s.Want))
		if s.flag == "" {
			none = append(none, s.Name)
			continue
		}
		flags = append(flags, s.flag+" "+s.Want)
	}
	var remedies []string
	if len(flags) > 0 {
		remedies = append(remedies, OnManager("docker swarm update "+strings.Join(flags, " ")))
	}
	if len(none) > 0 {
		remedies = append(remedies, fmt.Sprintf("the docker command can't set %s; the engine's API can (POST /swarm/update)", words.List(none)))
	}
	return Unmet{Code: diag.SwarmDiffers, About: GoalSettings,
		Reason: words.Sentence("In the swarm, " + strings.Join(parts, "; ")),
		Remedy: strings.Join(remedies, "; ")}, true
}

// immutableSettingDifferences compares the settings that can't be changed after a swarm is created.
func (dr *Drift) immutableSettingDifferences() []Unmet {
	want, have := dr.Declared.Cluster, dr.Observed.Swarm.Settings
	var parts []string
	add := func(name, is, declared string) {
		parts = append(parts, fmt.Sprintf("%s is %s, but %s is declared", name, is, declared))
	}
	if want.DataPathPort != 0 && have.DataPathPort != 0 && want.DataPathPort != have.DataPathPort {
		add("data_path_port", fmt.Sprint(have.DataPathPort), fmt.Sprint(want.DataPathPort))
	}
	if len(want.DefaultAddrPool) > 0 && len(have.DefaultAddrPool) > 0 && !slices.Equal(want.DefaultAddrPool, have.DefaultAddrPool) {
		add("default_addr_pool", strings.Join(have.DefaultAddrPool, ", "), strings.Join(want.DefaultAddrPool, ", "))
	}
	if want.DefaultAddrPoolMaskLength != 0 && have.DefaultAddrPoolMaskLength != 0 && want.DefaultAddrPoolMaskLength != have.DefaultAddrPoolMaskLength {
		add("default_addr_pool_mask_length", fmt.Sprint(have.DefaultAddrPoolMaskLength), fmt.Sprint(want.DefaultAddrPoolMaskLength))
	}
	if len(parts) == 0 {
		return nil
	}
	return []Unmet{{Code: diag.SwarmDiffers, About: Goal{Value: "the swarm was made as declared"},
		Reason: words.Sentence("In the swarm, "+strings.Join(parts, "; ")) + " That can't be changed in an existing swarm.",
		Remedy: "Correct the cluster block."}}
}

// SortedKeys are a map's keys in their order.
func SortedKeys(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
