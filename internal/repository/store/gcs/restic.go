package gcs

import (
	"context"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// resticEnvironment returns the environment variables with which restic uses dir in a bucket as its repository. They
// contain an access token, because restic can read a service account's key only from a file.
func resticEnvironment(ctx context.Context, name, dir string) (map[string]string, error) {
	bucket, err := openGoogleBucket(ctx, name)
	if err != nil {
		return nil, err
	}
	login, ok := bucket.client.Transport.(tokenTransport)
	if !ok || bucket.server != "https://storage.googleapis.com" {
		return nil, store.DirectWriteUnsupportedError("restic supports only storage.googleapis.com")
	}
	token, err := wait.UntilDone(ctx, login.tokens.Token)
	if err != nil {
		return nil, translateTokenError(err)
	}
	return map[string]string{
		store.ResticRepositoryEnv: "gs:" + name + ":/" + dir,
		"GOOGLE_ACCESS_TOKEN":     token.AccessToken,
	}, nil
}
