//go:build lab && torture

package objectstore

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/pages"
)

// TestMinIO types the manual's steps for MinIO, and then leaves out one precaution at a time.
func TestMinIO(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	programs, err := lab.MinIOPrograms(t.Context())
	must(err)
	dir, address := t.TempDir(), freeAddress(t)
	if out, err := exec.Command("go", "build", "-ldflags", "-s -w", "-o", dir, "github.com/requeen/requeen/cmd/requeen").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, value := range map[string]string{"MINIO_ROOT_USER": AdminKey.ID, "MINIO_ROOT_PASSWORD": AdminKey.Secret, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MC_UPDATE": "off",
		"MC_HOST_store": "http://" + AdminKey.ID + ":" + AdminKey.Secret + "@" + address, "HOME": dir, "PATH": dir + ":" + programs + ":" + os.Getenv("PATH")} {
		t.Setenv(name, value)
	}
	serve(t, "http://"+address+"/", "minio", "server", "--quiet", "--address", address, filepath.Join(dir, "data"))
	shell := func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", "-evc", script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return string(out)
	}
	page, err := pages.Read("../../../docs/how-to/protect-bucket.md")
	must(err)
	steps, err := page.Marked("minio: run by TestMinIO")
	must(err)
	setUp := func(bucket string, changes ...string) (string, Key) {
		shell(strings.NewReplacer(append(changes, "YOUR-BUCKET", bucket, "backup-server", bucket)...).Replace(steps.Text))
		return "s3://" + bucket + "/swarm?endpoint=http://" + address, Key{bucket, "YOUR-NEW-SECRET"}
	}
	shell("timeout 120 mc ready store")

	url, key := setUp("manual")
	expectSafety(t, url, AdminKey, mayDelete)
	expectSafety(t, url, key, "safe for 30 days")
	r := repositoryAt(t, url)
	must(store(t.Context(), r, backupID, noise(20<<20))) // in parts
	must(r.Remove(t.Context(), backupID))
	if versions := shell("mc ls --recursive --versions store/manual"); !strings.Contains(versions, "PUT swarm/prod/"+backupID+"/manifest.json") {
		t.Errorf("the removed backup has no versions:\n%s", versions)
	}
	must(lab.Install(t.Context(), map[string]string{"restic": "restic"}, func(text string) { t.Log(text) }))
	shell("export RESTIC_PASSWORD=x RESTIC_REPOSITORY=s3:http://" + address + "/manual/swarm/prod.restic/direct\nrestic init\nrestic backup policy.json\nrestic forget --prune latest")
	shell("mc ilm rule rm --all --force store/manual")
	expectSafety(t, url, key, "safe, but old versions never expire")

	url, key = setUp("unlocked", "--with-lock", "--with-versioning")
	expectSafety(t, url, key, "can be deleted from the server (MinIO lets the key purge versions in a bucket without Object Lock)")

	url, key = setUp("undenied", "> policy.json", "| grep -v DeleteObjectVersion > policy.json")
	expectSafety(t, url, key, mayDelete)
	shell("mc retention set --default compliance 30d store/undenied")
	expectSafety(t, url, key, "can be deleted from the server (the key may delete versions, and Object Lock holds only the newer files)")
}
