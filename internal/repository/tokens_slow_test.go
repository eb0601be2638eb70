//go:build slow

package repository

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/object"
)

func TestSilentTokenServerIsGivenUp(t *testing.T) {
	defer func(d time.Duration) { object.StallAfter = d }(object.StallAfter)
	object.StallAfter = 50 * time.Millisecond
	for name, c := range tokenCases(t, silentServer(t, func() {})) {
		t.Run(name, func(t *testing.T) {
			if err := c.list(ctx, t); err == nil || !strings.Contains(err.Error(), "the credentials could not be fetched: the server did not respond") {
				t.Error(err)
			}
		})
	}
}
