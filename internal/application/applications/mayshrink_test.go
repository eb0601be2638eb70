package applications

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestWhatIsDeclaredAsLogsAndCaches(t *testing.T) {
	const volume, bind = state.MountVolume, state.MountBind
	queue := schema.Data{Kind: schema.DataVolume, Name: "label", Volume: "queue", Node: "a"}
	app := schema.Data{Kind: schema.DataDirectory, Name: "/srv/app", Path: "/srv/app", Node: "a"}
	for name, c := range map[string]struct {
		make  func(*stack, *schema.Applications)
		of    schema.Data
		whole bool
		files []string
	}{
		"a service's label": {func(s *stack, _ *schema.Applications) { s.run("mail", volume, "queue", "a").MayShrink = "true" }, queue, true, nil},
		"the value false":   {func(s *stack, _ *schema.Applications) { s.run("mail", volume, "queue", "a").MayShrink = "false" }, queue, false, nil},
		"another user lacks the label": {func(s *stack, _ *schema.Applications) {
			s.run("mail", volume, "queue", "a").MayShrink = "true"
			s.run("web", volume, "queue", "a")
		}, queue, false, nil},
		"a volume's label and the block's patterns": {func(s *stack, a *schema.Applications) {
			s.run("mail", volume, "queue", "a")
			s.on("a").Volumes[0].MayShrink, a.MayShrinkFiles = "/out, *.part,", []string{"*.part"}
		}, queue, false, []string{"*.part", "/out"}},
		"the engine's name of a declared volume": {func(s *stack, a *schema.Applications) {
			s.run("mail", volume, "queue", "a")
			a.MayShrink = []string{"volume.q*"}
		}, queue, true, nil},
		"another node": {func(s *stack, a *schema.Applications) {
			s.run("mail", volume, "queue", "a", "b")
			a.MayShrink = []string{"volume.queue@b"}
		}, queue, false, nil},
		"a directory above": {func(_ *stack, a *schema.Applications) { a.MayShrink = []string{"directory./srv"} }, app, true, nil},
		"directories inside": {func(s *stack, a *schema.Applications) {
			s.run("cron", bind, "/srv/app/jobs", "a").MayShrink = "*.done"
			s.run("mail", bind, "/srv/app/spool", "a").MayShrink = "true"
			a.MayShrink = []string{"directory./srv/app/exports"}
		}, app, false, []string{"/exports", "/jobs/*.done", "/spool"}},
	} {
		s, a := newStack(), &schema.Applications{}
		c.make(s, a)
		if got := DiscoverSources(s.DiscoveryInput).ShrinkAllowanceOf(c.of, a); got.MayEntireSourceShrink != c.whole || !slices.Equal(got.FilePatterns, c.files) {
			t.Errorf("%s: got %+v, want %v and %q", name, got, c.whole, c.files)
		}
	}
}
