package state

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
)

func TestWhichDataAreOneStore(t *testing.T) {
	redis := func(role, group string) *Membership { return &Membership{Kind: "redis", Role: role, Group: group} }
	for name, c := range map[string]struct {
		members []*Membership
		want    string
	}{
		"a master and its replica, beside a cache": {[]*Membership{redis("primary", "a"), redis("primary", "b"), redis("secondary", "a")}, "n0 n2 shown"},
		"two unrelated servers":                    {[]*Membership{redis("primary", "a"), redis("primary", "b")}, ""},
		"two that are set up alone":                {[]*Membership{{Kind: "mariadb", IsAlone: true}, {Kind: "mariadb", IsAlone: true}}, ""},
		"one that gave no answer":                  {[]*Membership{redis("primary", "a"), redis("", "")}, "n0 n1"},
		"two kinds":                                {[]*Membership{{Kind: "etcd"}, {Kind: "NATS"}}, ""},
		"a label joins them":                       {[]*Membership{{Label: "events"}, {Label: "events", IsAlone: true}}, "n0 n1 shown"},
		"a label parts them":                       {[]*Membership{{Kind: "etcd"}, {Kind: "etcd", Label: NoReplicatedStore}}, ""},
		"a backup by an older release":             {[]*Membership{nil, nil}, "n0 n1"},
	} {
		var b Backup
		for i, m := range c.members {
			node := fmt.Sprint("n", i)
			b.Data = append(b.Data, BackupData{Kind: DataVolume, Name: node, Node: node, Application: "shop", Member: m, Databases: []Database{{Kind: "redis", Name: node}}})
		}
		have := lists.Map(b.ReplicatedStores(), func(s ReplicatedStore) string {
			if s.IsShown() {
				return strings.Join(s.Nodes(), " ") + " shown"
			}
			return strings.Join(s.Nodes(), " ")
		})
		if strings.Join(have, "; ") != c.want {
			t.Errorf("%s: the stores are %q, want %q", name, have, c.want)
		}
	}
}

func TestAStandbyIsAMemberWhereverItRuns(t *testing.T) {
	for name, c := range map[string]struct {
		roles, marks     [2]string
		isStore, isShown bool
	}{
		"a standby":                    {[2]string{"primary", "secondary"}, [2]string{"a", "a"}, true, true},
		"a clone":                      {[2]string{"primary", "primary"}, [2]string{"a", "a"}, false, false},
		"the standby of another":       {[2]string{"primary", "secondary"}, [2]string{"a", "b"}, false, false},
		"a backup by an older release": {marks: [2]string{"a", "a"}, isStore: true},
		"no identifiers":               {},
	} {
		var b Backup
		for i, role := range c.roles {
			name := fmt.Sprint("db", i)
			b.Data = append(b.Data, BackupData{Kind: DataVolume, Name: name, Node: "m1", Application: name,
				Databases: []Database{{Kind: PostgreSQL, Name: name, Role: role}}, Instances: []Instance{{Kind: PostgreSQL, Mark: c.marks[i]}}})
		}
		if s := b.ReplicatedStoreOf("volume.db0"); (s != nil) != c.isStore || s.IsShown() != c.isShown || s.IsApart() {
			t.Errorf("%s: the store has %d members; shown: %t", name, s.Size(), s.IsShown())
		}
	}
}

func TestADirectoryHasMembersOfSeveralStores(t *testing.T) {
	source := func(application, node, role string) BackupData {
		return BackupData{Kind: DataDirectory, Name: application + "@" + node, Node: node, Application: application,
			Member:    &Membership{Kind: "redis", Service: "cache", Role: role, Group: application},
			Databases: []Database{{Kind: PostgreSQL, Name: application + node, Role: role}}, Instances: []Instance{{Kind: PostgreSQL, Mark: "a"}}}
	}
	b := Backup{Data: []BackupData{source("shop", "w1", "primary"), source("shop", "w2", "secondary"), source("staging", "w3", "primary")}}
	have := lists.Map(b.ReplicatedStores(), func(s ReplicatedStore) string { return fmt.Sprint(s.Words(), s.Nodes()) })
	if want := "[Redis of shop[w1 w2] PostgreSQL of shop[w1 w2]]"; fmt.Sprint(have) != want {
		t.Errorf("the stores are %v, want %s", have, want)
	}
}

func TestMembersOfTwoPausesAreApart(t *testing.T) {
	for moments, want := range map[[2]string]bool{{"a", "a"}: false, {"a", "b"}: true, {"a", ""}: true, {"", ""}: true} {
		if s := (ReplicatedStore{{Node: "w1", Member: &Membership{Moment: moments[0]}}, {Node: "w2", Member: &Membership{Moment: moments[1]}}}); s.IsApart() != want {
			t.Errorf("%q: want %v", moments, want)
		}
	}
}

func TestWhichLossesAStoreSurvives(t *testing.T) {
	for name, c := range map[string]struct {
		kind, members string // ROLE/SHARD of each; the first one is lost
		survives      bool
	}{
		"a shard without a replica":    {"redis", "primary/a primary/b primary/c", false},
		"a replica of another shard":   {"redis", "primary/a primary/b primary/c secondary/b", false},
		"a shard with a replica":       {"redis", "primary/a primary/b primary/c secondary/a", true},
		"no majority of masters":       {"redis", "primary/a primary/b secondary/a", false},
		"shards that are not known":    {"redis", "peer/ peer/ peer/", false},
		"a member of a group":          {"mysql", "peer/ peer/ peer/", true},
		"a member that did not answer": {"mysql", "/ secondary/", false},
	} {
		var b Backup
		for i, member := range strings.Fields(c.members) {
			role, shard, _ := strings.Cut(member, "/")
			id := strconv.Itoa(i)
			b.Data = append(b.Data, BackupData{Kind: DataVolume, Name: id, Node: id,
				Member: &Membership{Kind: c.kind, Service: id, Role: role, Group: "g", Shard: shard}})
		}
		if s := b.ReplicatedStoreOf("volume.0"); len(s) != len(b.Data) || s.SurvivesWith(s[1:]) != c.survives {
			t.Errorf("%s: want one store of %d members that survives: %t", name, len(b.Data), c.survives)
		}
	}
}

func TestTheMembersOnOneHostAreRestoredTogether(t *testing.T) {
	for name, c := range map[string]struct {
		members []Membership
		want    string
	}{
		"Galera":            {[]Membership{{Role: "peer", Group: "a"}, {Role: "peer", Group: "a"}}, "volume.0 volume.1"},
		"the primary leads": {[]Membership{{Role: "secondary"}, {Role: "primary"}}, "volume.1 volume.0"},
		"unrelated servers": {[]Membership{{Role: "primary", IsAlone: true}, {Role: "primary", IsAlone: true}}, "volume.0"},
		"no answers":        {[]Membership{{}, {}}, "volume.0"},
		"only its own shard": {[]Membership{{Role: "primary", Group: "a", Shard: "x"}, {Role: "primary", Group: "a", Shard: "y"},
			{Role: "secondary", Group: "a", Shard: "x"}}, "volume.0 volume.2"},
	} {
		var b Backup
		for i, m := range c.members {
			m.Kind, m.Service = "mariadb", fmt.Sprint(i)
			b.Data = append(b.Data, BackupData{Kind: DataVolume, Name: m.Service, Node: "m1", Application: "shop", Member: &m})
		}
		if have := strings.Join(b.WithPeers("volume.0"), " "); have != c.want {
			t.Errorf("%s: the members are %q, want %q", name, have, c.want)
		}
	}
}
