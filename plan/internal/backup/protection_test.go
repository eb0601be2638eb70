package backup_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const (
	strangerKey  = "age1lggyhqrw2nlhcxprm67z43rta597azn8gknawjehu9d9dl0jq3yqqvfafg"
	initKeep     = "  keep {\n    last    = 3\n    daily   = 7\n    weekly  = 4\n    monthly = 6\n  }\n"
	initSchedule = "  schedule {\n    at = \"03:10\"\n    on = \"m1\"\n  }\n"
	initNotify   = "  notify {\n    urls = [env(\"ALERT_URL\")]\n  }\n"
	initFinds    = "  applications {}\n"
	initBlock    = "backup \"state\" {\n  repository  = \"local\"\n  max_age     = \"26h\"\n  swarm {}\n  incremental = true\n" + initFinds + initKeep + initSchedule + initNotify + "}\n"
)

// protectedShop has five nightly backups of the volume shop_pg. The newest is fresh.
func protectedShop(st *state.State) {
	plantest.Applications(st)
	shopOnWorker(st)
	st.Host("w1").Storage.Containers = st.Host("w1").Storage.Containers[:1]
	var list []state.Backup
	for night := range 5 {
		b := plantest.Aged(time.Duration(5+24*night) * time.Hour)
		b.Recipients = []string{plantest.OneRecipient}
		b.Data = []state.BackupData{{Kind: "volume", Name: "shop_pg", Node: "w1", Found: true, Object: "node-w1", Files: 1204, Bytes: 2_100_000}}
		list = append(list, b)
	}
	plantest.Keep(st, list...)
}

// applied leaves on the hosts what an apply of a configuration leaves.
func applied(t *testing.T, text string, st *state.State) {
	cfg := plantest.Given(t, plantest.Of("applied", "", nil).With(text)).Config
	record := &state.AppliedProtection{At: plantest.ObservedAt.Add(-time.Hour)}
	st.Host("m1").Schedules, st.Host("m2").Schedules = nil, nil
	for i := range cfg.Backups {
		b := &cfg.Backups[i]
		record.Blocks = append(record.Blocks, *protection.Summarize(cfg, b))
		if b.Schedule != nil {
			s := plantest.Placed(b.Name)
			s.Protection = protection.Summarize(cfg, b)
			st.Host(b.Schedule.On).Schedules = []state.HostSchedule{s}
		}
	}
	st.Host("m2").Protection = record
}

func changesOf(t *testing.T, in plan.Input) (*document.Plan, []string) {
	t.Helper()
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, c := range p.Protection {
		text := fmt.Sprintf("%s: %s > %s", c.Setting, strings.Join(c.Old, ", "), strings.Join(c.New, ", "))
		if c.OldUnknown {
			text = "unknown " + text
		}
		if c.Less {
			text = "less " + text
		}
		if c.Deletes > 0 {
			text += fmt.Sprintf(" (%d go)", c.Deletes)
		}
		list = append(list, text)
	}
	return p, list
}

// pullRequest replaces one text of a configuration like that of init.
type pullRequest struct {
	old, new string
	want     []string
}

func pullRequests() map[string]pullRequest {
	const leaves = "less sources: volume.shop_pg > left out"
	finds := func(line string) string { return "  applications {\n    " + line + "\n  }\n" }
	return map[string]pullRequest{
		"a node's label":    {`role    = "worker"`, "role = \"worker\"\n  labels = { db = \"true\" }", nil},
		"exclude":           {initFinds, finds(`exclude = ["volume.shop_*"]`), []string{leaves, "less exclude:  > volume.shop_*"}},
		"exclude of others": {initFinds, finds(`exclude = ["volume.cache"]`), []string{"less exclude:  > volume.cache"}},
		"exclude_files":     {initFinds, finds(`exclude_files = ["*.db"]`), []string{"less exclude_files:  > *.db"}},
		"fewer images":      {initFinds, finds(`images = "none"`), []string{"less images: all > none"}},
		"local images":      {initFinds, finds(`images = "local"`), []string{"less images: all > local"}},
		"no applications":   {"  incremental = true\n" + initFinds, "", []string{leaves, "less applications: all > "}},
		"one backup stays":  {initKeep, "  keep { last = 1 }\n", []string{"less keep: last 3, daily 7, weekly 4, monthly 6, in UTC > last 1 (4 go)"}},
		"all backups stay":  {initKeep, "", []string{"keep: last 3, daily 7, weekly 4, monthly 6, in UTC > all"}},
		"no notify":         {initNotify, "", []string{"less notifications: URL from ALERT_URL > "}},
		"another URL":       {`env("ALERT_URL")`, `"ntfy://ann:hunter2@ntfy.example/hunter2"`, []string{"less notifications: URL from ALERT_URL > URL 1"}},
		"a stranger's key":  {`recipients = [`, `recipients = ["` + strangerKey + `", `, []string{"less recipients: " + plantest.OneRecipient + " > " + strangerKey + ", " + plantest.OneRecipient}},
		"plaintext": {`recipients = ["` + plantest.OneRecipient + "\"]\n  identity   = \"/root/identity.txt\"", "plaintext = true",
			[]string{"less plaintext:  > file:///srv/backups", "recipients: " + plantest.OneRecipient + " > "}},
		"another repository": {"file:///srv/backups", "file:///tmp/backups", []string{"less repositories: file:///srv/backups > file:///tmp/backups"}},
		"a new drill":        {initNotify, initNotify + "  drill {\n    every = \"7d\"\n    on = \"w1\"\n  }\n", []string{"drill.every:  > 7d"}},
		"no block":           {initBlock[:strings.Index(initBlock, "\n")], `backup "other" {`, []string{"less backup block: declared > ", leaves}},
		"a block for a stranger": {`backup "state" {`, "repository \"theirs\" {\n  url = \"file:///srv/theirs\"\n  recipients = [\"" + strangerKey + "\"]\n}\n" +
			"backup \"second\" {\n  repository = \"theirs\"\n  max_age = \"24h\"\n  swarm {}\n}\nbackup \"state\" {", []string{"less recipients: " + plantest.OneRecipient + " > " + strangerKey}},
	}
}

func TestPullRequestsShowTheirProtection(t *testing.T) {
	scheduled := plantest.Config(3, plantest.LocalRepository, initBlock)
	withSchedule := pullRequests()
	withSchedule["no schedule"] = pullRequest{initSchedule, "", []string{"less schedule: every day at 03:10 (the host's time) > "}}
	withSchedule["rarer"] = pullRequest{`at = "03:10"`, `every = "25h"`, []string{"less schedule: every day at 03:10 (the host's time) > every 25h"}}
	withSchedule["later"] = pullRequest{`"03:10"`, `"04:10"`, []string{"schedule: every day at 03:10 (the host's time) > every day at 04:10 (the host's time)"}}
	withSchedule["moved"] = pullRequest{`on = "m1"`, `on = "m2"`, []string{"schedule.on: m1 > m2"}}
	for before, requests := range map[string]map[string]pullRequest{scheduled: withSchedule, strings.Replace(scheduled, initSchedule, "", 1): pullRequests()} {
		for name, c := range requests {
			t.Run(fmt.Sprintf("%s, scheduled %t", name, before == scheduled), func(t *testing.T) {
				after := strings.Replace(before, c.old, c.new, 1)
				if after == before {
					t.Fatal("the configuration is the same")
				}
				in := plantest.Given(t, plantest.Of(name, "", protectedShop).With(after))
				applied(t, before, in.State)
				p, have := changesOf(t, in)
				if diff := cmp.Diff(c.want, have); diff != "" {
					t.Error(diff)
				}
				if document, _, _ := planfile.Encode(p); strings.Contains(string(document), "hunter2") {
					t.Error("the plan has a secret")
				}
				if strings.Contains(p.Summary, "less protection") != p.LessensProtection() {
					t.Errorf("summary: %s", p.Summary)
				}
				applied(t, after, in.State)
				if _, have := changesOf(t, in); len(have) > 0 {
					t.Errorf("after its apply: %q", have)
				}
			})
		}
	}
}

func TestScheduleStepSaysWhatChanges(t *testing.T) {
	before := plantest.Config(3, plantest.LocalRepository, initBlock)
	for name, want := range map[string]string{"a node's label": "the backup settings stay the same", "no notify": "the configuration changes notifications."} {
		c := pullRequests()[name]
		in := plantest.Given(t, plantest.Of(name, "", protectedShop).With(strings.Replace(before, c.old, c.new, 1)))
		applied(t, before, in.State)
		if s := plantest.ScheduleStep(t, in); s == nil || s.Risk != document.Safe || !strings.Contains(s.Reason, want) {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

// An apply may record a configuration whose schedule it could not install.
func TestInstalledScheduleOutranksTheRecord(t *testing.T) {
	before := plantest.Config(3, plantest.LocalRepository, initBlock)
	after := strings.Replace(before, initNotify, "", 1)
	in := plantest.Given(t, plantest.Of("", "", protectedShop).With(after))
	applied(t, before, in.State)
	installed := in.State.Host("m1").Schedules
	applied(t, after, in.State)
	in.State.Host("m1").Schedules = installed
	if _, have := changesOf(t, in); len(have) != 1 {
		t.Errorf("changes: %q", have)
	}
	in.Targets = []string{"backup.state"}
	if _, have := changesOf(t, in); len(have) > 0 {
		t.Errorf("a scheduled run shows %q", have)
	}
}

func TestManifestsStandInForARecord(t *testing.T) {
	before := strings.Replace(plantest.Config(3, plantest.LocalRepository, initBlock), initSchedule, "", 1)
	unknown := []string{"unknown keep:  > last 3, daily 7, weekly 4, monthly 6, in UTC", "unknown other settings:  > as configured"}
	for name, want := range map[string][]string{
		"a node's label":   unknown,
		"exclude":          slices.Concat([]string{"less sources: volume.shop_pg > left out"}, unknown),
		"a stranger's key": slices.Concat(pullRequests()["a stranger's key"].want, unknown),
		"one backup stays": {"less unknown keep:  > last 1 (4 go)", unknown[1]},
		"no block":         pullRequests()["no block"].want,
	} {
		c := pullRequests()[name]
		_, have := changesOf(t, plantest.Given(t, plantest.Of(name, "", protectedShop).With(strings.Replace(before, c.old, c.new, 1))))
		if diff := cmp.Diff(want, have); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
