package view_test

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

var protectionChanges = []document.ProtectionChange{
	{Backup: "state", Setting: "sources", Old: []string{"volume.shop_db", "volume.shop_files"}, New: []string{"left out"}, Less: true},
	{Backup: "state", Setting: "exclude", New: []string{"volume.shop_*"}, Less: true, Effect: "New backups lack what matches."},
	{Backup: "state", Setting: "keep", OldUnknown: true, New: []string{"last 1"}, Less: true, Deletes: 4, Effect: `4 of 5 backups in "local" will be deleted.`},
	{Backup: "state", Setting: "schedule.on", Old: []string{"m2"}, New: []string{"m1"}},
}

func TestLessProtectionIsNeverCalledSafe(t *testing.T) {
	for _, name := range []string{"schedule-new", "fresh"} {
		r := reviewed(t, name)
		r.Plan.Protection = protectionChanges
		var short, verbose, lines bytes.Buffer
		view.Screen{Out: &short, Width: 100}.Plan(r.Plan, r.Digest)
		view.Screen{Out: &verbose, Verbose: true}.Plan(r.Plan, r.Digest)
		if err := json.NewEncoder(&lines).Encode(view.PlanLines(r.Plan, r.Digest)); err != nil || !strings.Contains(lines.String(), "volume.shop_files") {
			t.Errorf("%s as JSON: %s, %v", name, &lines, err)
		}
		golden(t, filepath.Join("testdata", "review", "protection-"+name+".md"), r.Markdown())
		golden(t, filepath.Join("testdata", "review", "protection-"+name+".txt"), short.String())
		_, body, _ := strings.Cut(page(t, r), "<body>")
		for _, text := range []string{short.String(), verbose.String(), r.Markdown(), body} {
			isComplete := strings.Contains(text, "Less protection") && strings.Contains(text, "volume.shop_files") && strings.Contains(text, "schedule.on")
			if !isComplete || strings.Contains(strings.ReplaceAll(text, "classDef safe", ""), "safe") || strings.Contains(text, "everything is as configured") {
				t.Errorf("%s:\n%s", name, text)
			}
		}
	}
}

func TestMuchLessProtectionFitsAComment(t *testing.T) {
	r := reviewed(t, "due")
	r.Plan.Protection = slices.Repeat(protectionChanges, 500)
	text := r.Markdown()
	if len(text) > view.MaxMarkdown || !strings.Contains(text, ", less protection.") || !strings.Contains(text, "This plan was shortened") {
		t.Errorf("%d bytes:\n%.2000s", len(text), text)
	}
}
