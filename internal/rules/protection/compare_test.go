package protection_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func configured() (*schema.Config, *schema.Backup) {
	cfg := &schema.Config{
		Repositories: []schema.Repository{{Name: "nas", URL: "sftp://ann:hunter2@nas/backups", Recipients: []string{"ssh-ed25519 AAAA ann@desk"}, VerifyKeys: []string{"one"}},
			{Name: "bucket", URL: "s3://bucket?region=eu-west-1", Recipients: []string{"ssh-ed25519 AAAA"}}},
		Backups: []schema.Backup{{Name: "state", Repository: "nas", Copies: []string{"nas", "bucket"}, MaxAge: 24 * time.Hour,
			Applications: &schema.Applications{Images: schema.ImagesLocal},
			Data:         []schema.Data{{Kind: schema.DataDirectory, Name: "uploads", Node: "w1", Path: "/srv/uploads", Drill: []string{"check", "hunter2"}}},
			Notify:       &schema.Notify{URLs: []schema.Secret{schema.NewSecret("ntfy://hunter2")}, Heartbeat: schema.NewSecret("https://beat.example/hunter2")},
			OnFailure:    []string{"curl", "hunter2"},
			Drill:        &schema.Drill{Every: 24 * time.Hour, On: "w1"}, DrillBudget: &schema.DrillBudget{Time: time.Hour, Gigabytes: 10}}},
	}
	return cfg, &cfg.Backups[0]
}

func TestSummaryHasNoSecret(t *testing.T) {
	if text, err := json.Marshal(protection.Summarize(configured())); err != nil || strings.Contains(string(text), "hunter2") {
		t.Errorf("%s, %v", text, err)
	}
}

// Each edit takes protection away, and its reverse does not.
func TestDirectionOfAChange(t *testing.T) {
	for setting, edit := range map[string]func(*schema.Config, *schema.Backup){
		"applications":                 func(_ *schema.Config, b *schema.Backup) { b.Applications.Include = []string{"application.shop"} },
		"containers":                   func(_ *schema.Config, b *schema.Backup) { b.Applications.NoContainers = true },
		"declared sources":             func(_ *schema.Config, b *schema.Backup) { b.Data = nil },
		"exclude of directory.uploads": func(_ *schema.Config, b *schema.Backup) { b.Data[0].Exclude = []string{"*.jpg"} },
		"keep":                         func(_ *schema.Config, b *schema.Backup) { b.Keep = &schema.Keep{Yearly: 10} },
		"repositories":                 func(_ *schema.Config, b *schema.Backup) { b.Copies = nil },
		"verify_key":                   func(c *schema.Config, _ *schema.Backup) { c.Repositories[0].VerifyKeys = nil },
		"max_age":                      func(_ *schema.Config, b *schema.Backup) { b.MaxAge *= 2 },
		"notifications":                func(_ *schema.Config, b *schema.Backup) { b.Notify.Heartbeat = schema.Secret{} },
		"drill.every":                  func(_ *schema.Config, b *schema.Backup) { b.Drill.Every *= 2 },
		"drill.time_per_day":           func(_ *schema.Config, b *schema.Backup) { b.DrillBudget = nil },
		"drill.exclude":                func(_ *schema.Config, b *schema.Backup) { b.DrillExclude = []string{"shop"} },
	} {
		cfg, b := configured()
		weaker, weakerBlock := configured()
		edit(weaker, weakerBlock)
		if list := protection.ChangedSettings(protection.Summarize(cfg, b), weaker, weakerBlock); len(list) == 0 || list[0].Setting != setting || !list[0].Less {
			t.Errorf("%s: %+v", setting, list)
		}
		if list := protection.ChangedSettings(protection.Summarize(weaker, weakerBlock), cfg, b); len(list) == 0 || list[0].Less {
			t.Errorf("%s, reversed: %+v", setting, list)
		}
	}
}

func TestSpellingIsNoChange(t *testing.T) {
	cfg, b := configured()
	old := protection.Summarize(cfg, b)
	cfg.Repositories[0].Recipients, cfg.Repositories[1].URL = []string{"ssh-ed25519 AAAA bob@laptop"}, "s3://bucket/"
	b.Notify.URLs, b.Copies = []schema.Secret{schema.UnknownSecret()}, []string{"bucket", "nas"}
	if list := protection.ChangedSettings(old, cfg, b); len(list) > 0 {
		t.Errorf("%+v", list)
	}
}

func TestAChangeOfPrivilegesIsListed(t *testing.T) {
	for name, edit := range map[string]func(*schema.Backup){
		"an argument":  func(b *schema.Backup) { b.OnFailure = []string{"curl", "other"} },
		"a new hook":   func(b *schema.Backup) { b.Data[0].After = &schema.Command{Args: []string{"sh"}} },
		"its service":  func(b *schema.Backup) { b.Data[0].Before.Service = "" },
		"a drill":      func(b *schema.Backup) { b.Data[0].Drill = []string{"check"} },
		"a variable":   func(b *schema.Backup) { b.Schedule.Environment = []string{"TOKEN"} },
		"direct hosts": func(b *schema.Backup) { b.Direct = true },
	} {
		cfg, b := configured()
		b.Schedule, b.Data[0].Before = &schema.Schedule{Every: time.Hour}, &schema.Command{Service: "db", Args: []string{"sync"}}
		old := protection.Summarize(cfg, b)
		edit(b)
		if list := protection.ChangedSettings(old, cfg, b); !slices.ContainsFunc(list, grantsPrivileges) {
			t.Errorf("%s: %+v", name, list)
		}
	}
}

func grantsPrivileges(c document.ProtectionChange) bool {
	return protection.GrantsPrivileges(c.Setting)
}

func TestUnrecordedHooksAreListed(t *testing.T) {
	cfg, b := configured()
	old := protection.Summarize(cfg, b)
	old.Settings = slices.DeleteFunc(old.Settings, func(s state.ProtectionSetting) bool {
		return protection.GrantsPrivileges(s.Name)
	})
	if list := protection.ChangedSettings(old, cfg, b); len(list) != 1 || list[0].Setting != "hooks" || !list[0].OldUnknown {
		t.Errorf("after an older release: %+v", list)
	}
	ofNewBlock := protection.EncryptionOfOtherBlocks(b, []state.Protection{*old})
	if list := protection.ChangedSettings(ofNewBlock, cfg, b); len(list) != 1 || list[0].Setting != "hooks" {
		t.Errorf("in a new block: %+v", list)
	}
}
