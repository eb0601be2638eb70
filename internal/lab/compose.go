package lab

import (
	"context"
	"path/filepath"
)

// ComposeProgram returns the path of the real Compose on this machine. It needs micromamba.
func ComposeProgram(ctx context.Context) (string, error) {
	conda, err := condaPrograms(ctx, map[string]string{"compose": "docker-compose"})
	return filepath.Join(conda, "compose", "bin", "docker-compose"), err
}
