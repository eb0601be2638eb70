package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"

	"github.com/requeen/requeen/internal/repository/store/object"
)

// tokenCase is a repository whose credentials come from a server.
type tokenCase struct {
	url string
	env map[string]string
}

// tokenCases returns each way to fetch credentials from server. No request goes elsewhere: without a token none
// is sent to a storage.
func tokenCases(t *testing.T, server string) map[string]tokenCase {
	dir := t.TempDir()
	file := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	subject, s3 := file("subject", "a token"), "s3://bucket?endpoint="+server
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "", "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_STS": server, "AWS_REGION": "eu-west-1", "AWS_CA_BUNDLE": "",
		"STORAGE_EMULATOR_HOST": "", "GCE_METADATA_HOST": strings.TrimPrefix(server, "http://"),
		"AZURE_STORAGE_KEY": "", "AZURE_STORAGE_SAS_TOKEN": "", "AZURE_STORAGE_CONNECTION_STRING": "", "AZURE_STORAGE_DOMAIN": "127.0.0.1:1",
	} {
		t.Setenv(name, value)
	}
	return map[string]tokenCase{
		"S3, a role":         {s3 + "&role=arn:aws:iam::1:role/x", map[string]string{"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush"}},
		"S3, a container":    {s3, map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": server}},
		"S3, a web identity": {s3, map[string]string{"AWS_WEB_IDENTITY_TOKEN_FILE": subject, "AWS_ROLE_ARN": "arn:aws:iam::1:role/x", "AWS_DEFAULTS_MODE": "standard"}},
		"Google, a person": {"gs://bucket", map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": file("person.json",
			fmt.Sprintf(`{"type": "authorized_user", "client_id": "c", "client_secret": "hush", "refresh_token": "r", "token_uri": %q}`, server))}},
		"Google, a federated identity": {"gs://bucket", map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": file("federated.json",
			fmt.Sprintf(`{"type": "external_account", "audience": "a", "subject_token_type": "t", "token_url": %q, "credential_source": {"file": %q}}`, server, subject))}},
		"Azure, a managed identity": {"azblob://container?storage_account=acc", map[string]string{
			"AZURE_TOKEN_CREDENTIALS": "ManagedIdentityCredential", "IDENTITY_ENDPOINT": server, "IDENTITY_HEADER": "hush"}},
	}
}

// list returns the error of a listing, and fails the test if that does not end.
func (c tokenCase) list(ctx context.Context, t *testing.T) error {
	for name, value := range c.env {
		t.Setenv(name, value)
	}
	s, err := openStore(Options{URL: c.url})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := s.List(policy.WithRetryOptions(ctx, policy.RetryOptions{RetryDelay: object.Pause}), "prod/")
		ended <- err
	}()
	select {
	case err = <-ended:
	case <-time.After(20 * time.Second):
		t.Fatal("it still waits")
	}
	return err
}

// silentServer accepts requests and never answers. It calls asked for each.
func silentServer(t *testing.T, asked func()) string {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		asked()
		select {
		case <-q.Context().Done():
		case <-t.Context().Done():
		}
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestWaitForATokenIsInterrupted(t *testing.T) {
	for name := range tokenCases(t, "") {
		t.Run(name, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(ctx)
			defer interrupt()
			if err := tokenCases(t, silentServer(t, interrupt))[name].list(ctx, t); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
}
