package state_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestABirthTimeDecidesAloneOnlyWithoutAnInodeNumber(t *testing.T) {
	second := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	precise := second.Add(123456789)
	for name, c := range map[string]struct {
		before, after time.Time
		inode         string
		isSame        bool
	}{
		"no stable inode numbers":    {precise, precise, "", true},
		"created in the same tick":   {precise, precise, "145", false},
		"nothing is known":           {time.Time{}, time.Time{}, "", false},
		"an inode that is reused":    {precise, precise.Add(time.Millisecond), "142", false},
		"born in the same second":    {second, second, "145", false},
		"no birth time":              {time.Time{}, time.Time{}, "145", false},
		"no birth time, same number": {time.Time{}, time.Time{}, "142", true},
	} {
		recorded := state.DirectoryIdentity{Inode: "142", BornAt: c.before}
		if isSame := recorded.Equal(state.DirectoryIdentity{Inode: c.inode, BornAt: c.after}); isSame != c.isSame {
			t.Errorf("%s: the directory is the same: %v", name, isSame)
		}
	}
}
