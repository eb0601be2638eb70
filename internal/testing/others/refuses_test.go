package others

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
)

// TestAManagerThatRefusesIsNotAskedEveryNight: no backup can be begun on the manager that would be
// the best choice. From the second night on another one is stopped.
func TestAManagerThatRefusesIsNotAskedEveryNight(t *testing.T) {
	for _, port := range []string{"Ready", "BeginBackup"} {
		s := newScene(t, filepath.Join(journalRoot(t), "world"))
		s.past(3)
		s.act = func() {}
		s.cfg.Backup("weekly").MaxAge = 12 * time.Hour
		s.w.Hook = func(c applytest.Call) error {
			if c.Port == port && c.Node == "m2" {
				return errors.New("m2: permission denied")
			}
			return s.called(c)
		}
		u := s.user("operator")
		for night := range 4 {
			made := newestOf(s.w, "offsite", "weekly")
			_, err := u.apply(wish{})
			switch got := newestOf(s.w, "offsite", "weekly").After(made); {
			case night == 0 && (err == nil || !strings.Contains(err.Error(), "m2: permission denied")):
				t.Errorf("%s: nobody is told: %v", port, err)
			case night > 0 && !got:
				t.Errorf("%s, night %d: no backup is made: %v", port, night+1, err)
			}
			s.w.Clock.Advance(24 * time.Hour)
		}
	}
}
