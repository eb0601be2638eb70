//go:build !linux

package file

import (
	"math"

	"github.com/requeen/requeen/internal/state"
)

func automounting(string) bool { return false }

func mounts() []string { return nil }

func diskRoom(string) (int64, error) { return math.MaxInt64, nil }

func roomAt(string) *state.Room { return nil }
