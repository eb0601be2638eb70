package formats

import (
	"testing"

	"github.com/requeen/requeen/plan/document"
)

// Without this key, a saved plan would install a bucket's key that can delete versions.
func TestTheLimitOfAFirstBucketKeyIsRead(t *testing.T) {
	text := readFile(t, testdata, "credentials", "later-schedule.json")
	expectEqual(t, "the limit", decode[document.LaterSchedule](t, text).MustKeepVersions, true)
}
