package schedulespec

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// TestStaleValues: what is at hand and is another there is told; what is not at hand is
// not judged.
func TestStaleValues(t *testing.T) {
	prints := map[string]string{}
	for name, value := range map[string]string{"SAME": "a", "OTHER": "a", "AWAY": "a", "var.gone": "a", host.SignKeyValue("offsite"): "k"} {
		p, err := host.Print([]byte(value))
		if err != nil {
			t.Fatal(err)
		}
		prints[name] = p
	}
	now := reach.ScheduleInstallation{SecretValues: map[string][]byte{"SAME": []byte("a"), "OTHER": []byte("b"), "NEW": []byte("n")}, SignKeysByRepository: map[string][]byte{"offsite": []byte("k")}}
	if have, want := staleValueNames(prints, now), []string{"NEW", "OTHER", "var.gone"}; !slices.Equal(have, want) {
		t.Errorf("stale are %v, want %v", have, want)
	}
}

// TestScheduleTakesWhatEveryRepositoryNeeds: a backup with copies is signed in each of
// them, but where it lies as it was signed elsewhere; what its runs write and run is told.
func TestScheduleTakesWhatEveryRepositoryNeeds(t *testing.T) {
	signs := func(name, key string) schema.Repository {
		r := schema.Repository{Name: name, VerifyKeys: []string{"pub"}}
		if key != "" {
			r.SignKey = schema.NewSecret(key)
		}
		return r
	}
	s := workspacetest.With(t, &schema.Config{
		Repositories: []schema.Repository{signs("nas", "k2"), signs("offsite", "k1"), signs("third", "")},
		Backups: []schema.Backup{{Name: "state", Repository: "offsite", Copies: []string{"offsite", "nas", "third"}, Schedule: &schema.Schedule{On: "m1"}, Data: []schema.Data{
			{Kind: schema.DataDirectory, Node: "m1", Path: "/tmp/dumps"},
			{Kind: schema.DataDirectory, Node: "w1", Path: "/etc/traefik", Before: &schema.Command{Args: []string{"dump"}}},
			{Kind: schema.DataVolume, Node: "m1", Volume: "pg", Timeout: time.Hour, After: &schema.Command{Service: "db", Args: []string{"thaw"}}},
		}}},
	})
	out, err := BuildInstallation(s, nil, "state")
	if err != nil {
		t.Fatal(err)
	}
	if len(out.SignKeysByRepository) != 2 || string(out.SignKeysByRepository["offsite"]) != "k1" || string(out.SignKeysByRepository["nas"]) != "k2" {
		t.Errorf("the keys are of %d repositories", len(out.SignKeysByRepository))
	}
	if !slices.Equal(out.RepositoryLabels, []string{"offsite", "nas", "third"}) || !slices.Equal(out.HostDirectoriesToRead, []string{"/tmp/dumps"}) || out.HasHostCommands || out.DataTimeLimit != 4*time.Hour+extraTimeForBackupCopy {
		t.Errorf("it stores in %v, reads %v, and runs commands: %v", out.RepositoryLabels, out.HostDirectoriesToRead, out.HasHostCommands)
	}
	s.Config().Backups[0].Data[2].After.Service = ""
	if out, err = BuildInstallation(s, nil, "state"); err != nil || !out.HasHostCommands {
		t.Errorf("a command on its own host is not told: %v", err)
	}
	s.Config().Repositories[1].SignKey = schema.Secret{}
	if _, err := BuildInstallation(s, nil, "state"); err == nil {
		t.Error("the repository that it is made in has no key, and it is put there all the same")
	}
}

// TestTheUnlockKeyStaysHere: it is not put on the host of a schedule, whose disk it locks, by
// whatever way it came into the configuration.
func TestTheUnlockKeyStaysHere(t *testing.T) {
	const key = "SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
	dir := t.TempDir()
	fixture.Put(t, filepath.Join(dir, "keys.json"), `{"unlock":"`+key+`"}`)
	t.Setenv("RQ_VAR_unlock_key", key)
	t.Setenv("RQ_TEST_DC", "ams")
	s := workspacetest.With(t, &schema.Config{Dir: dir,
		Cluster: schema.Cluster{Name: "prod", UnlockKey: schema.NewSecret(key)},
		Files:   []schema.File{{Name: "secret.auto.rqvars", Bytes: []byte(`unlock_key = "` + key + `"`)}},
		Outside: schema.Outside{Environment: []string{"RQ_VAR_unlock_key", "RQ_TEST_DC"}, Files: []string{"keys.json"}},
		Backups: []schema.Backup{{Name: "state", Repository: "offsite", Schedule: &schema.Schedule{On: "m1"}}}})
	s.VariableInputs = []schema.Input{{Name: "unlock_key", Value: key + "\n"}}
	out, err := BuildInstallation(s, nil, "state")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"RQ_VAR_unlock_key": schema.WithheldUnlockKey, "var.unlock_key": schema.WithheldUnlockKey + "\n", "RQ_TEST_DC": "ams"} {
		if have := string(out.SecretValues[name]); have != want {
			t.Errorf("%s is %q, want %q", name, have, want)
		}
	}
	if have := string(out.ConfigFiles["keys.json"]); have != `{"unlock":"`+schema.WithheldUnlockKey+`"}` {
		t.Errorf("the file that a local reads is %s", have)
	}
	if have := string(out.ConfigFiles["secret.auto.rqvars"]); have != `unlock_key = "`+schema.WithheldUnlockKey+`"` {
		t.Errorf("the variables' file is %s", have)
	}
}

// A service's own /tmp would make a directory that is found there later look missing.
func TestScheduleOfApplications(t *testing.T) {
	b := schema.Backup{Name: "state", Schedule: &schema.Schedule{On: "m1"}, Applications: &schema.Applications{Timeout: 2 * time.Hour}}
	s := workspacetest.With(t, &schema.Config{Backups: []schema.Backup{b}})
	with, err := BuildInstallation(s, nil, "state")
	if err != nil || !slices.Contains(with.HostDirectoriesToRead, "/var/tmp") || with.DataTimeLimit != 48*time.Hour {
		t.Errorf("it reads %v within %s: %v", with.HostDirectoriesToRead, with.DataTimeLimit, err)
	}
}

func TestRehearsalIsDueWhenItsNodeIsBack(t *testing.T) {
	for looked, isDue := range map[state.Presence]bool{state.Absent: false, state.Present: true} {
		st := &state.State{Hosts: []state.Host{{Name: "m1", Schedules: []state.HostSchedule{{Untried: []string{"w1"}}}}, {Name: "w1", Looked: looked}}}
		markSkippedPreflightChecksDue(st)
		if why := st.Hosts[0].Schedules[0].Unrehearsed(); (why != "") != isDue {
			t.Errorf("w1 is %v: %q", looked, why)
		}
	}
}

func TestCredentialsOfTheShellAreNoDrift(t *testing.T) {
	const secret = "AZURE_STORAGE_KEY"
	ws := workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Backups: []schema.Backup{
		{Name: "state", Schedule: &schema.Schedule{On: "m1", Environment: []string{secret, "RQ_TEST_SITE"}}}}})
	t.Setenv("RQ_TEST_SITE", "new")
	observed := func() *state.State {
		installed := state.HostSchedule{Cluster: "prod", Backup: "state", Credentials: []string{secret}, Prints: map[string]string{}}
		for _, name := range []string{secret, "RQ_TEST_SITE"} {
			installed.Prints[name], _ = host.Print([]byte("old"))
		}
		st := &state.State{Hosts: []state.Host{{Name: "m1", Schedules: []state.HostSchedule{installed}}}}
		markStaleInstalledValues(ws, st)
		return st
	}
	for value, isOther := range map[string]bool{"old": false, "new": true, "": false} {
		if t.Setenv(secret, value); value == "" {
			_ = os.Unsetenv(secret)
		}
		have := observed().Hosts[0].Schedules[0]
		if !slices.Equal(have.Stale, []string{"RQ_TEST_SITE"}) || (len(have.OtherCredentials) > 0) != isOther {
			t.Errorf("with %q, %v are stale and %v are others", value, have.Stale, have.OtherCredentials)
		}
	}
	_ = os.Unsetenv(secret)
	if _, err := BuildInstallation(ws, &state.State{}, "state"); err == nil {
		t.Error("a first installation needs no credentials")
	}
}
