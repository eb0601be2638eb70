package gcs

import (
	"context"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// resticSettings returns those of a directory in a bucket. restic takes a key only from a file, so it gets a new token.
func resticSettings(ctx context.Context, name, dir string) (map[string]string, error) {
	bucket, err := dialGoogle(ctx, name)
	if err != nil {
		return nil, err
	}
	login, ok := bucket.client.Transport.(googleLogin)
	if !ok || bucket.server != "https://storage.googleapis.com" {
		return nil, store.NotShared("restic knows only storage.googleapis.com")
	}
	token, err := wait.UntilDone(ctx, login.tokens.Token)
	if err != nil {
		return nil, tokenError(err)
	}
	return map[string]string{store.ResticRepository: "gs:" + name + ":/" + dir, "GOOGLE_ACCESS_TOKEN": token.AccessToken}, nil
}
