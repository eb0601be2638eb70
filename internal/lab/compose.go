package lab

import (
	"context"
	"path/filepath"
)

// MinIOPrograms returns the directory with minio and mc on this machine. It needs micromamba.
func MinIOPrograms(ctx context.Context) (string, error) {
	conda, err := condaPrograms(ctx, map[string]string{"minio": "minio-server minio-client"})
	return filepath.Join(conda, "minio", "bin"), err
}

// RcloneProgram returns the path of the real rclone on this machine. It needs micromamba.
func RcloneProgram(ctx context.Context) (string, error) {
	conda, err := condaPrograms(ctx, map[string]string{"rclone": "rclone"})
	return filepath.Join(conda, "rclone", "bin", "rclone"), err
}

// GiteaPrograms returns the directory with gitea on this machine. It needs micromamba.
func GiteaPrograms(ctx context.Context) (string, error) {
	conda, err := condaPrograms(ctx, map[string]string{"gitea": "gitea=1.25"})
	return filepath.Join(conda, "gitea", "bin"), err
}

// ComposeProgram returns the path of the real Compose on this machine. It needs micromamba.
func ComposeProgram(ctx context.Context) (string, error) {
	conda, err := condaPrograms(ctx, map[string]string{"compose": "docker-compose"})
	return filepath.Join(conda, "compose", "bin", "docker-compose"), err
}
