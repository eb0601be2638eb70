package repository

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestWhereAHostsResticFindsTheStorage(t *testing.T) {
	storetest.SetFakeS3Credentials(t)
	const connection = "AZURE_STORAGE_CONNECTION_STRING=DefaultEndpointsProtocol=https;AccountName=shop;AccountKey=a2V5;EndpointSuffix="
	for _, c := range []struct{ url, variable, want string }{
		{"s3://bucket/a?region=eu-west-1", "", "s3:https://s3.eu-west-1.amazonaws.com/bucket/a/prod.restic/db"},
		{"s3://bucket?endpoint=http://127.0.0.1:9000/", "", "s3:http://127.0.0.1:9000/bucket/prod.restic/db"},
		{"s3://bucket?region=x", "AWS_ENDPOINT_URL_S3=http://127.0.0.1:9001", "s3:http://127.0.0.1:9001/bucket/prod.restic/db"},
		{"s3://bucket?endpoint=http://127.0.0.1:9000/s3", "", "does not support an endpoint with a path"},
		{"s3://bucket?region=x&ssetype=AES256", "", "does not support ssetype"},
		{"gs://bucket", "STORAGE_EMULATOR_HOST=127.0.0.1:9000", "supports only storage.googleapis.com"},
		{"azblob://box/a", connection + "core.windows.net", "azure:box:/a/prod.restic/db"},
		{"azblob://box/a", connection + "core.chinacloudapi.cn", "supports only blob.core.windows.net"},
		{"azblob://box?storage_account=shop", "", "but not a login"},
		{"sftp://me@nas/srv/backups", "", "sftp://me@nas//srv/backups/prod.restic/db"},
		{"sftp://nas:23/~/backups", "", "sftp://nas:23/backups/prod.restic/db"},
	} {
		t.Run(c.url, func(t *testing.T) {
			if name, value, is := strings.Cut(c.variable, "="); is {
				t.Setenv(name, value)
			}
			s, err := openStore(Options{URL: c.url})
			succeeds(t, err)
			defer func() { _ = s.Close() }()
			shared, _ := store.As[store.DirectWritable](s)
			settings, err := shared.ResticSettings(ctx, "prod.restic/db")
			if got := settings[store.ResticRepositoryEnv]; got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%q, %v; want %q", got, err, c.want)
			}
		})
	}
}
