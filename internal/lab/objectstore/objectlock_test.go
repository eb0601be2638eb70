//go:build lab

package objectstore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/state"
)

// TestObjectLock: a bucket with an Object Lock keeps each version for a day. A backup is
// stored, checked and removed there as anywhere, under a lock whose heartbeat is seen, and the
// versions of what was removed stay.
func TestObjectLock(t *testing.T) {
	s := newServer(t)
	s.kill()
	versions := filepath.Join(s.root, "versions")
	if err := os.Mkdir(versions, 0o700); err != nil {
		t.Fatal(err)
	}
	s.posix = []string{"--versioning-dir", versions}
	s.start()
	client := s3.New(s3.Options{Region: "us-east-1", UsePathStyle: true, BaseEndpoint: aws.String("http://" + s.address),
		Credentials: credentials.NewStaticCredentialsProvider(accessKey, secretKey, "")})
	bucket := aws.String("locked")
	if _, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket, ObjectLockEnabledForBucket: aws.Bool(true)}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{
		ObjectLockEnabled: types.ObjectLockEnabledEnabled,
		Rule:              &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: aws.Int32(1)}}}}); err != nil {
		t.Fatal(err)
	}
	r := repositoryAt(t, strings.Replace(s.url(), bucketName, *bucket, 1))
	held, err := r.Lock().Acquire(t.Context(), lock.Options{Run: "r", HeartbeatEvery: 200 * time.Millisecond, StaleAfter: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	ids := aged(t, r, 2)
	if err := r.RecordChecked(t.Context(), ids[0], state.LevelRaft, true, time.Now()); err != nil {
		t.Error(err)
	}
	if b, err := r.GetBackup(t.Context(), ids[0]); err != nil || b.OpenedAt.IsZero() || b.Problem != nil {
		t.Errorf("%+v, %v", b, err)
	}
	if _, err := r.Lock().Acquire(t.Context(), lock.Options{Run: "other", HeartbeatEvery: 200 * time.Millisecond, StaleAfter: 2 * time.Second, FindDead: true}); err == nil {
		t.Error("two runs have the lock")
	}
	if err := r.Remove(t.Context(), ids[0]); err != nil {
		t.Error(err)
	}
	if err := held.Release(t.Context()); err != nil {
		t.Error(err)
	}
	if l, err := r.Lock().ReadLock(t.Context()); l != nil || err != nil {
		t.Errorf("%+v, %v", l, err)
	}
	if list, err := r.List(t.Context()); err != nil || len(list) != 1 || list[0].ID != ids[1] {
		t.Errorf("%+v, %v", list, err)
	}
	out, err := client.ListObjectVersions(t.Context(), &s3.ListObjectVersionsInput{Bucket: bucket})
	if err != nil {
		t.Fatal(err)
	}
	kept := 0
	for _, v := range out.Versions {
		if strings.HasSuffix(*v.Key, ids[0]+"/manifest.json") {
			kept++
		}
	}
	if kept == 0 {
		t.Error("no version of the removed manifest is kept")
	}
}
