package schedule_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// installCurrent puts the declared schedule on its node, as the plan would, and returns it.
func installCurrent(t *testing.T, in plan.Input) *state.HostSchedule {
	t.Helper()
	steps := plantest.PlanOf(t, in).Steps
	put := lists.Find(steps, func(s document.Step) bool { return s.Kind == document.PutSchedule })
	installed := plantest.Placed("state")
	installed.Declared = put.Schedule.Declared
	in.State.Host(put.Node).Schedules = []state.HostSchedule{installed}
	return &in.State.Host(put.Node).Schedules[0]
}

func TestInstalledCredentialsAreKeptUnlessReplaced(t *testing.T) {
	const secret, token, azure = "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AZURE_STORAGE_KEY"
	key := []string{secret}
	declare := func(name string) func(*plan.Input) {
		return func(in *plan.Input) { in.Config.Backups[0].Schedule.Environment = []string{secret, name} }
	}
	move := func(in *plan.Input) { in.Config.Backups[0].Schedule.On = "m1" }
	replace := func(in *plan.Input) { in.ReplaceCredentials = true }
	differ := func(in *plan.Input) { in.State.Host("w1").Schedules[0].OtherCredentials = key }
	rename := func(in *plan.Input) { in.Config.Backups[0].Name = "hourly" }
	// addBlock declares a second scheduled block, which has the repository of the installed schedule only if isShared.
	addBlock := func(in *plan.Input, isShared bool) {
		second := in.Config.Backups[0]
		second.Name = "hourly"
		in.Config.Backups = append(in.Config.Backups, second)
		if !isShared {
			in.State.Host("w1").Schedules[0].StoresIn = ""
		}
	}
	wasOnRemovedNode := func(in *plan.Input) {
		in.State.Host("w1").Schedules = nil
		in.State.Host("m1").Protection = &state.AppliedProtection{Blocks: []state.Protection{{Backup: "state",
			Settings: []state.ProtectionSetting{{Name: protection.ScheduleHost, Values: []string{"w9"}}}}}}
	}
	inherited := document.Credentials{Kept: key, From: "w1", FromBackup: "state"}
	replaced := document.Credentials{Replaced: key, Checksum: "beef"}
	for name, c := range map[string]struct {
		edit  func(*plan.Input)
		steps string
		want  document.Credentials
	}{
		"a shell with others":  {differ, "", document.Credentials{}},
		"a shell with none":    {func(in *plan.Input) { in.Here.Unset = key }, "", document.Credentials{}},
		"a first installation": {func(in *plan.Input) { in.State.Host("w1").Schedules = nil }, "schedule w1", document.Credentials{}},
		"a new release": {func(in *plan.Input) { in.ToolVersion, in.Here.Unset = "0.2.0", key },
			"schedule w1", document.Credentials{Kept: key}},
		"a replacement":                     {replace, "schedule w1", document.Credentials{Replaced: key, Checksum: "beef"}},
		"a replacement by nothing":          {func(in *plan.Input) { replace(in); in.Here.Unset = key }, "", document.Credentials{}},
		"a second provider":                 {declare(azure), "schedule w1", document.Credentials{Kept: key}},
		"a further variable":                {declare(token), "schedule w1", document.Credentials{Kept: key, Replaced: []string{token}, Checksum: "beef"}},
		"a move":                            {move, "schedule m1, unschedule w1", document.Credentials{Kept: key, From: "w1"}},
		"a move that fails":                 {func(in *plan.Input) { move(in); in.State.Host("m1").MachineID = "" }, "", document.Credentials{}},
		"a renamed block":                   {rename, "schedule w1, unschedule w1", inherited},
		"a second block for the repository": {func(in *plan.Input) { addBlock(in, true); differ(in) }, "schedule w1", inherited},
		"a second block with another key":   {func(in *plan.Input) { addBlock(in, false); differ(in) }, "schedule w1", replaced},
		"a second block with the same key": {func(in *plan.Input) { addBlock(in, false) }, "schedule w1",
			document.Credentials{Checksum: "beef"}},
		"a move from a removed node":          {wasOnRemovedNode, "schedule w1", replaced},
		"a renamed block from a removed node": {func(in *plan.Input) { wasOnRemovedNode(in); rename(in) }, "schedule w1", replaced},
		"a move from a removed node without a record": {func(in *plan.Input) {
			in.State.Host("w1").Schedules, in.State.Repositories[0].Backups[0].ScheduledOn = nil, "w9"
		}, "schedule w1", replaced},
		"a move from a host that is down": {func(in *plan.Input) {
			move(in)
			in.State.Repositories[0].Backups[0].ScheduledOn = "w1"
			plantest.Lose(in.State, "w1")
		}, "schedule m1", document.Credentials{Replaced: key, Checksum: "beef"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.CaseInput(t, "schedule-every")
			installed := installCurrent(t, in)
			installed.Credentials, installed.StoresIn = key, in.Config.Repositories[0].Location()
			in.Here.CredentialChecksums = map[string]string{"state": "beef", "hourly": "beef"}
			c.edit(&in)
			p := plantest.PlanOf(t, in)
			p.Steps = lists.Filter(p.Steps, document.Step.Schedules) // a new block also has its first backup
			if have := plantest.StepsOf(p); have != c.steps {
				t.Fatalf("the steps are %q, want %q", have, c.steps)
			}
			if len(p.Steps) == 0 {
				if isHarmless := strings.HasPrefix(name, "a shell"); isHarmless != (len(p.Unmet) == 0) {
					t.Errorf("the unmet goals are %+v", p.Unmet)
				}
				return
			}
			if have := p.Steps[0].Schedule.CredentialChanges(); !reflect.DeepEqual(have, c.want) {
				t.Errorf("the credentials are %+v, want %+v", have, c.want)
			}
			if slices.Contains(document.CodesNeedingApproval(p), diag.CredentialsReplaced) != (len(c.want.Replaced) > 0) {
				t.Errorf("the plan needs the approvals %v", document.CodesNeedingApproval(p))
			}
		})
	}
}

func TestPlanNamesCredentialsThatItDoesNotInstall(t *testing.T) {
	const secret, endpoint = "AWS_SECRET_ACCESS_KEY", "AWS_ENDPOINT_URL"
	for name, c := range map[string]struct {
		other          []string
		edit           func(*plan.Input)
		isNamed, fails bool
	}{
		"the same key":       {nil, func(*plan.Input) {}, false, false},
		"no steps":           {[]string{secret}, func(*plan.Input) {}, true, false},
		"a backup":           {[]string{secret}, func(in *plan.Input) { in.Backup = true }, true, false},
		"a new release":      {[]string{secret}, func(in *plan.Input) { in.ToolVersion = "0.2.0" }, true, false},
		"a partial plan":     {[]string{secret}, func(in *plan.Input) { in.Targets = []string{"m1"} }, true, false},
		"another endpoint":   {[]string{endpoint}, func(*plan.Input) {}, true, true},
		"a changed provider": {[]string{endpoint, secret}, func(in *plan.Input) { in.ReplaceCredentials = true }, false, false},
		"another bucket from env()": {[]string{"AWS_BUCKET"}, func(in *plan.Input) {
			in.State.Host("w1").Schedules[0].StoresIn = "s3://former"
		}, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.CaseInput(t, "schedule-every")
			names := []string{"AWS_BUCKET", endpoint, secret}
			in.Config.Backups[0].Schedule.Environment, in.Config.Outside.Environment = names, names[:1]
			installed := installCurrent(t, in)
			installed.Credentials, installed.OtherCredentials = names, c.other
			c.edit(&in)
			p := plantest.PlanOf(t, in)
			if slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.CredentialsKept }) != c.isNamed {
				t.Errorf("the hazards are %+v", p.Hazards)
			}
			if p.ExpectedResultIfStepsSucceed().Fails() != c.fails {
				t.Errorf("the plan should fail: %t. Its unmet goals are %+v", c.fails, p.Unmet)
			}
			if slices.Contains(document.CodesNeedingApproval(p), diag.CredentialsKept) {
				t.Error("keeping the credentials needs an approval")
			}
		})
	}
}

func TestSFTPKeyIsRevokedWithItsSchedule(t *testing.T) {
	url := func(text string) func(*plan.Input) {
		return func(in *plan.Input) {
			in.Config.Repositories[0].URL, in.Config.SHA256 = text, "changed"
		}
	}
	for name, c := range map[string]struct {
		edit  func(*plan.Input)
		steps string
	}{
		"unchanged":         {func(*plan.Input) {}, ""},
		"another directory": {url("sftp://backup@nas/other"), "schedule m1"},
		"another user":      {url("sftp://other@nas/swarm"), "revoke nas, schedule m1"},
		"another server":    {url("sftp://backup@nas.example.com/swarm"), "revoke nas, schedule m1"},
		"a bucket":          {url("s3://bucket/swarm"), "revoke nas, schedule m1"},
		"removed":           {func(in *plan.Input) { in.Config.Backups[0].Schedule = nil }, "unschedule m1, revoke nas"},
		"moved":             {func(in *plan.Input) { in.Config.Backups[0].Schedule.On = "m2" }, "unschedule m1, revoke nas, schedule m2"},
		"not authorized":    {func(in *plan.Input) { in.Config.Backups[0].Schedule.Authorize = false }, "revoke nas, revoke m1"},
		"a former server": {func(in *plan.Input) {
			key := &in.State.Host("m1").Access.Keys[0]
			key.Routes = append(key.Routes, state.Route{Node: state.SFTPRouteName("old"), User: "backup", Port: 22})
		}, "revoke old, schedule m1"},
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.CaseInput(t, "schedule-new")
			in.Config.Repositories[0].URL, in.Config.Backups[0].Schedule.Authorize = "sftp://backup@nas/swarm", true
			installCurrent(t, in)
			in.State.Host("m1").Access.Keys = []state.ScheduleKey{{Cluster: "prod", Backup: "state", Public: "ssh-ed25519 KEY",
				Routes: []state.Route{{Node: state.SFTPRouteName("nas"), Address: "192.0.2.9", User: "backup", Port: 22}}}}
			c.edit(&in)
			var steps []string
			for _, s := range plantest.PlanOf(t, in).Steps {
				switch {
				case s.Kind == document.Authorize:
				case s.Kind == document.Revoke && s.Schedule.Access.Key == "ssh-ed25519 KEY":
					steps = append(steps, "revoke "+s.Schedule.Access.Server)
				default:
					steps = append(steps, string(s.Kind)+" "+s.Node)
				}
			}
			if have := strings.Join(steps, ", "); have != c.steps {
				t.Errorf("the steps are %q, want %q", have, c.steps)
			}
		})
	}
}
