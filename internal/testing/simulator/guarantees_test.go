//go:build slow

package simulator_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
	"github.com/requeen/requeen/schema"
)

// way is a row of the table of guarantees: one way in which the data of the service shop is stored. The service wiki
// runs beside it. Both have a second volume. The simulator's model checks every command against their writes.
type way struct {
	name string
	// settings are the attributes and blocks of a backup block that store data in this way. setUp must set each.
	settings []string
	// kind is that of shop, and "" for a database.
	kind string
	// setUp configures the cluster, which makes the backup "first".
	setUp string
	// store stores the newest state of shop.
	store string
	// part is the name of what is stored, and objects matches the keys of its stored objects.
	part, objects string
	// damage damages its newest stored object. It is "" if the model does not follow that object.
	damage string
	// readBack is a part of the keys that a run reads back as soon as it has written them. It is "" if the next run
	// reads all that it builds on.
	readBack string
	// older is the value of -restore for the state before store, in the words of the event restore.
	older string
	// drill is where a drill restores it, because the simulator has no sandbox.
	drill labCheck
	// exemptions says for a guarantee why it can't apply.
	exemptions map[string]string
}

// labCheck names a file of the lab's scenarios, and the code in it that shows something.
type labCheck struct{ file, code string }

var archiveDrill = labCheck{"databases_test.go", `"PostgreSQL of data_postgres started"`}

var ways = []way{{
	name: "archive", settings: []string{"applications"}, setUp: "configure init", store: "backup",
	part: "volume.shop_data", objects: `/volume-shop_data`, damage: "damage-backup shop", readBack: "/volume-shop_data",
	older: "first source", drill: archiveDrill,
}, {
	name: "declared volume", settings: []string{"volume"}, setUp: "configure declared", store: "backup",
	part: "volume.shop_data", objects: `/volume-shop_data`, damage: "damage-backup shop", readBack: "/volume-shop_data",
	older: "first source", drill: archiveDrill,
}, {
	name: "declared directory", settings: []string{"directory"}, kind: "bind", setUp: "configure declared",
	store: "backup", part: "directory.shop", objects: `/directory-shop`, damage: "damage-backup shop",
	readBack: "/directory-shop", older: "first application",
	drill: labCheck{"drilldata_test.go", `"unpacked, and the drill command succeeded"`},
}, {
	name: "incremental", settings: []string{"incremental"}, setUp: "enable-restic\nconfigure init", store: "backup",
	part: "volume.shop_data", objects: ` volume-shop_data`, damage: "damage-backup shop", readBack: "/data/",
	older: "first source", drill: labCheck{"incremental_test.go", `"restored volume.shop_pgdata"`},
}, {
	name: "dump", settings: []string{"database"}, setUp: "configure only-dumps", store: "backup",
	part: "database.shop_dump", objects: `/database-shop`, damage: "damage-backup shop", readBack: "/database-shop",
	older: "first source", drill: labCheck{"guarantees_test.go", `"restored database.orders"`},
}, {
	name: "image", settings: []string{"applications"}, setUp: "configure init",
	store: "docker service update --detach --image " + newImage + " shop\nbackup",
	part:  "image." + newImage, objects: `/images/image-.*fixed`, older: "first application",
	drill:      labCheck{"guarantees_test.go", `"image.localhost/postgres:1"`},
	exemptions: map[string]string{"consistent": "an image has no time of its own: its service's definition names it"},
}, {
	name: "base backup with WAL", settings: []string{"point_in_time"},
	setUp: "configure point-in-time\nnote-time\nstore-wal", store: "store-wal",
	part: "volume.shop_data", objects: `\.wal/shop/.*\.tar`, damage: "damage-wal shop", older: "noted database",
	drill: labCheck{"point_in_time_test.go", `s.does("backup", "drill", "-on", "w1"), "WAL"`},
}}

// onlyInLab has the settings that store data in a way that the simulator lacks.
var onlyInLab = map[string]labCheck{"direct": {"guarantees_test.go", `direct = true`}}

const firstImage, newImage = "localhost/postgres:17", "localhost/postgres:fixed"

// storesNoData lists the other settings of a backup block. The swarm's state has guarantees of its own.
var storesNoData = []string{"repository", "copies", "max_age", "unlock_key_escrow", "on_success", "on_failure", "swarm",
	"keep", "schedule", "drill", "notify"}

// guarantees are the columns. docs/reference/guarantees.md states each one.
var guarantees = map[string][]func(*trial){
	"copied":     {(*trial).copiesCarryIt, (*trial).backupCopyCarriesIt},
	"checked":    {(*trial).runsReadItBack},
	"damaged":    {(*trial).damageIsRemembered},
	"recovered":  {(*trial).recoveryTakesTheFurthestIntactPoint},
	"consistent": {(*trial).planNamesDifferentTimes},
	"undone":     {(*trial).restoreIsUndone},
	"final":      {(*trial).restoreOutlastsTheSwarm},
}

func TestGuarantees(t *testing.T) {
	for _, w := range ways {
		for _, guarantee := range slices.Sorted(maps.Keys(guarantees)) {
			t.Run(w.name+"/"+guarantee, func(t *testing.T) {
				if reason := w.exemptions[guarantee]; reason != "" {
					t.Log("does not apply: " + reason)
					return
				}
				for _, check := range guarantees[guarantee] {
					try(t, w, check)
				}
			})
		}
	}
}

func TestEveryWayOfStoringHasItsRow(t *testing.T) {
	block := lists.Find(schema.Describe().Blocks, func(b schema.BlockDoc) bool { return b.Name == "backup" })
	settings := slices.Concat(lists.Map(block.Attributes, func(a schema.AttributeDoc) string { return a.Name }),
		lists.Map(block.Blocks, func(b schema.BlockDoc) string { return b.Name }))
	placed := slices.Clone(storesNoData)
	for _, w := range ways {
		placed = append(placed, w.settings...)
		w.drill.expectInLab(t, "the drill of "+w.name)
	}
	for setting, check := range onlyInLab {
		placed = append(placed, setting)
		check.expectInLab(t, setting)
	}
	if placed, settings = lists.SortedUnique(placed), lists.SortedUnique(settings); !slices.Equal(placed, settings) {
		t.Errorf("a backup block has the settings\n%v, but the rows of the table and storesNoData have\n%v", settings, placed)
	}
	manual := readAll(t, "../../../docs/reference/guarantees.md")
	for guarantee := range guarantees {
		if !strings.Contains(manual, "| "+guarantee+" |") {
			t.Errorf("the manual lacks the guarantee %s", guarantee)
		}
	}
}

func (c labCheck) expectInLab(t *testing.T, subject string) {
	t.Helper()
	if c.code == "" || !strings.Contains(readAll(t, "../../lab/scenario/"+c.file), c.code) {
		t.Errorf("no lab test shows %s: %q lacks %s", subject, c.file, c.code)
	}
}

func readAll(t *testing.T, pattern string) (text string) {
	for _, file := range readScripts(t, pattern) {
		text += file.text
	}
	return text
}

// trial is one check of a cell, on a cluster of its own.
type trial struct {
	way
	t       *testing.T
	run     *simulator.Run
	cluster *simcluster.Cluster
}

func try(t *testing.T, w way, check func(*trial)) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		t.Chdir(dir)
		time.Sleep(time.Until(time.Date(2026, time.January, 5, 10, 0, 0, 0, time.UTC))) // sets the fake clock
		c := &trial{way: w, t: t, cluster: simcluster.New(dir)}
		c.run = simulator.NewRun(inMemory{c.cluster, t}, dir)
		defer func() {
			if must(t, c.cluster.Close()); t.Failed() || *printsLog {
				t.Log(c.run.Log.String())
			}
		}()
		c.play("hosts 1 1", "deploy shop "+cmp.Or(w.kind, "database")+" tied w1", "deploy wiki files tied w1")
		for _, service := range trialServices {
			c.play("docker service update --detach --mount-add source=" + secondVolume(service) + ",target=/more " + service)
			c.cluster.WriteFile("w1", secondVolumeFile(service), service)
		}
		check(c)
		c.expectSettings()
	})
}

var trialServices = []string{"shop", "wiki"}

// The name of a second volume differs from its service's, since the events find a service's objects by that.
func secondVolume(service string) string { return "more" + service[:1] }

func secondVolumeFile(service string) string {
	return simulator.VolumePath(secondVolume(service)) + "/kept"
}

// recovers applies a recovery, after which the second volumes must have their files. The model follows only the first.
func (c *trial) recovers() {
	c.t.Helper()
	c.play("apply", "expect exit 0")
	for _, service := range trialServices {
		if !slices.Contains(c.cluster.Files("w1"), secondVolumeFile(service)) {
			c.t.Errorf("the recovery has not brought %s", secondVolumeFile(service))
		}
	}
}

func (c *trial) expectSettings() {
	text, err := os.ReadFile("cluster.rq.hcl")
	must(c.t, err)
	for _, setting := range c.settings {
		if !regexp.MustCompile(`(?m)^ +` + setting + ` +(= +true|[{"])`).Match(text) {
			c.t.Errorf("the configuration does not set %s:\n%s", setting, text)
		}
	}
}

func (c *trial) play(lines ...string) {
	c.t.Helper()
	if err := c.run.Play(strings.Join(lines, "\n")); err != nil {
		c.t.Fatal(err)
	}
}

func (c *trial) editConfiguration(pattern, replacement string) {
	c.t.Helper()
	text, err := os.ReadFile("cluster.rq.hcl")
	if err != nil || !regexp.MustCompile(pattern).Match(text) {
		c.t.Fatalf("the configuration lacks %s: %v", pattern, err)
	}
	must(c.t, os.WriteFile("cluster.rq.hcl", regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
}

// newestObject returns the key of the last object that the way has stored.
func (c *trial) newestObject() string {
	c.t.Helper()
	keys := lists.Filter(c.cluster.Objects(), regexp.MustCompile(c.objects).MatchString)
	if len(keys) == 0 {
		c.t.Fatalf("no object matches %s: %v", c.objects, c.cluster.Objects())
	}
	return keys[len(keys)-1]
}

func (c *trial) damageNewestObject() {
	c.t.Helper()
	if c.damage != "" {
		c.play(c.damage)
		return
	}
	c.play("damage-object " + c.newestObject())
}

const loseAllHosts = "reinstall w1\nreinstall m1\nclone"

// loadsImage returns the expectation that a recovery's plan gives shop the image from after or before store. The model
// follows only its data.
func (c *trial) loadsImage(afterStore bool) string {
	if c.kind != "" { // it has another image
		return "expect output load image."
	}
	if afterStore && strings.Contains(c.store, newImage) {
		return "expect output load image." + newImage
	}
	return "expect output load image." + firstImage
}

// withOffsite runs a function while a second repository is declared, and then recovers with nothing but that one.
func (c *trial) withOffsite(copyData func()) {
	c.play(c.setUp, c.store)
	original, err := os.ReadFile("cluster.rq.hcl")
	must(c.t, err)
	must(c.t, os.Mkdir("offsite", 0o700))
	c.editConfiguration(`(?ms)^repository "backups" (\{.*?)/repository"(.*?^\}\n)`, "${0}repository \"offsite\" ${1}/offsite\"${2}")
	copyData()
	must(c.t, os.WriteFile("cluster.rq.hcl", original, 0o600))
	c.editConfiguration(`/repository"`, `/offsite"`)
	c.play(loseAllHosts, "save-plan", "expect no-output RQ467", c.loadsImage(true))
	c.recovers()
}

func (c *trial) copiesCarryIt() {
	c.withOffsite(func() {
		c.editConfiguration(`(?m)^  repository *= "backups".*`, "")
		c.play(`set backup state copies ["backups", "offsite"]`, "status", "expect exit 2", "expect output offsite")
		if c.play("apply", "expect exit 0"); !strings.HasSuffix(c.store, "backup") {
			c.play("status", "expect output has no WAL of shop", c.store)
		}
		c.play("status", "expect exit 0", "expect no-output has no WAL")
	})
}

func (c *trial) backupCopyCarriesIt() {
	c.withOffsite(func() { c.play("requeen backup copy -to offsite latest", "expect exit 0") })
}

// runsReadItBack expects a run to read what it has written, and what it builds on.
func (c *trial) runsReadItBack() {
	c.play(c.setUp, c.store)
	if c.readBack != "" {
		c.play("damage-writes "+c.readBack, "backup", "expect exit 1")
		return
	}
	c.damageNewestObject()
	c.play("backup", "expect output is damaged in repository")
}

func (c *trial) damageIsRemembered() {
	c.play(c.setUp, c.store)
	c.damageNewestObject()
	c.play("requeen backup verify latest", "expect exit 1")
	c.play("clone", "status", "expect exit 2", "expect output damaged")
	c.play("save-plan -restore=latest -only=volume.wiki_data", "expect exit 0", "expect no-output older backup")
	c.play("apply", "expect exit 0", "expect output Stored backup", "status", "expect exit 0")
	c.play(loseAllHosts, "save-plan", "expect no-output RQ467")
	c.recovers()
}

// recoveryTakesTheFurthestIntactPoint lets the recovery itself find the damage.
func (c *trial) recoveryTakesTheFurthestIntactPoint() {
	c.play(c.setUp, c.store, c.store)
	c.damageNewestObject()
	c.play(loseAllHosts, "apply", "expect exit 1", "expect output damaged")
	c.recovers()
	if !strings.HasPrefix(c.part, "image.") { // A registry has the image, so nothing is lost.
		c.play("expect output RQ467")
	}
	c.play("check")
}

// planNamesDifferentTimes makes shop and wiki one application, whose newest data only one of them can get.
func (c *trial) planNamesDifferentTimes() {
	for _, service := range trialServices {
		c.play("docker service update --detach --label-add com.docker.stack.namespace=site " + service)
	}
	c.play(c.setUp, c.store)
	copyBoth := fmt.Sprintf("save-plan -restore=latest -only=%s=pg2,volume.wiki_data=wiki2", c.part)
	if strings.HasSuffix(c.store, "backup") {
		c.damageNewestObject()
		c.play("requeen backup verify latest")
		if strings.HasPrefix(c.part, "volume.") { // A copy takes all its sources from one backup.
			c.play(copyBoth, "expect output wiki2", "expect no-output RQ496")
		}
	} else {
		c.play(copyBoth, "expect output the copy of site is restored from different times")
	}
	c.play(loseAllHosts, "save-plan", "expect output The data of site is restored from different times", "expect output RQ496")
}

func (c *trial) restoreIsUndone() {
	c.play(c.setUp, c.store)
	c.play("restore-and-undo "+c.older+" shop", loseAllHosts, "save-plan", c.loadsImage(true))
}

// restoreOutlastsTheSwarm loses all hosts before anything is stored after the restore.
func (c *trial) restoreOutlastsTheSwarm() {
	c.play(c.setUp, c.store, "backup", "fail-backup", "restore "+c.older+" shop")
	c.play("expect exit 1", "expect output restored, but not backed up")
	c.play(loseAllHosts, "save-plan", "expect no-output RQ467", "expect output was restored", c.loadsImage(false))
	c.recovers()
}
