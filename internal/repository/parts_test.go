package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

// limitedS3 is an S3 server that takes a limited number of parts. It lists one earlier archive if last is set.
type limitedS3 struct {
	s3Objects
	limit int
	last  int64
}

func newLimitedS3(limit int, last int64) *limitedS3 {
	return &limitedS3{s3Objects{objects: map[string][]byte{}, parts: map[string][]byte{}}, limit, last}
}

func (s *limitedS3) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	query := q.URL.Query()
	switch number, _ := strconv.Atoi(query.Get("partNumber")); {
	case number > s.limit:
		refusal(400, "")(w, q)
	case query.Get("prefix") == "place/prod/" && s.last > 0:
		fmt.Fprintf(w, "<ListBucketResult><Name>bucket</Name><Contents><Key>place/prod/20200101T000000Z-abcdef/volume-db.tar.zst</Key><Size>%d</Size>"+
			"<LastModified>2020-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>", s.last)
	case q.Method == http.MethodDelete && query.Has("uploadId"):
		s.mu.Lock()
		defer s.mu.Unlock()
		clear(s.parts)
	default:
		s.s3Objects.ServeHTTP(w, q)
	}
}

func TestPartsFitTheArchive(t *testing.T) {
	data := content(3, 23<<20)
	for name, c := range map[string]struct {
		limit          int
		last, measured int64
		parameter      string
		mebibytes      int
	}{
		"an unknown size":            {limit: 1000, mebibytes: 5},
		"room in the smallest parts": {limit: 10_000, measured: 30 << 30, mebibytes: 5},
		"above 48 GiB":               {limit: 10_000, measured: 60 << 30, mebibytes: 8},
		"1,000 parts":                {limit: 1000, measured: 6 << 30, mebibytes: 8},
		"the last archive":           {limit: 1000, last: 5 << 30, mebibytes: 10},
		"a source that has grown":    {limit: 1000, last: 1 << 30, measured: 6 << 30, mebibytes: 8},
		"a size in the url":          {limit: 1000, parameter: "&part_size=11", mebibytes: 11},
	} {
		t.Run(name, func(t *testing.T) {
			storage := newLimitedS3(c.limit, c.last)
			server := httptest.NewServer(storage)
			defer server.Close()
			r := s3At(t, server.URL+c.parameter)
			r.opts.Measure = func(_ context.Context, isFirst bool) int64 {
				if isFirst != (c.last == 0) {
					t.Errorf("isFirst is %v", isFirst)
				}
				return c.measured
			}
			stored, err := r.PutAhead(ctx, testID, "volume-db.tar", bytes.NewReader(data), nil)
			if err == nil {
				err = r.checkStored(ctx, testID, stored)
			}
			if err != nil {
				t.Fatal(err)
			}
			for number := 1; number == 1 || number < len(storage.parts); number++ { // R2 takes only equal ones
				if size := len(storage.parts[fmt.Sprintf("%05d", number)]); size != c.mebibytes<<20 {
					t.Errorf("part %d has %d bytes", number, size)
				}
			}
		})
	}
}

// Services may be at rest: nothing is measured for an archive that is small.
func TestSmallArchiveIsNotMeasured(t *testing.T) {
	r := s3Server(t, newLimitedS3(1000, 0).ServeHTTP)
	r.opts.Measure = func(context.Context, bool) int64 { t.Error("it was measured"); return 0 }
	if _, err := r.PutAhead(ctx, testID, "volume-db.tar", bytes.NewReader(content(3, 100_000)), nil); err != nil {
		t.Fatal(err)
	}
}

// The connection string is that of a shared access signature, which names no account.
func TestBlocksFitTheArchiveAtAzure(t *testing.T) {
	var mu sync.Mutex
	var largest int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		size, _ := io.Copy(io.Discard, q.Body)
		if q.URL.Query().Get("sig") != "hush" {
			t.Errorf("%s has no signature", q.URL)
		}
		mu.Lock()
		defer mu.Unlock()
		largest = max(largest, size)
		w.WriteHeader(http.StatusCreated)
	}))
	defer server.Close()
	for name, value := range map[string]string{"ACCOUNT": "", "KEY": "", "SAS_TOKEN": "", "CONNECTION_STRING": "BlobEndpoint=" + server.URL + "/acc;SharedAccessSignature=sv=1&sig=hush"} {
		t.Setenv("AZURE_STORAGE_"+name, value)
	}
	s, err := openStore("azblob://container")
	if err == nil {
		err = writeAll(withSize(ctx, 300<<30), s, "prod/x", content(3, 9<<20))
	}
	if err != nil || largest != 8<<20 {
		t.Errorf("blocks of %d bytes: %v", largest, err)
	}
}

func TestUploadThatIsOutOfParts(t *testing.T) {
	refused := func(limit int, number int32) error {
		bucket, err := bare(s3Server(t, newLimitedS3(limit, 0).ServeHTTP).store).(*objectStore).opened(ctx)
		var client *s3.Client
		if err != nil || !bucket.As(&client) {
			t.Fatal(err)
		}
		_, err = client.UploadPart(ctx, &s3.UploadPartInput{Bucket: aws.String("bucket"), Key: aws.String("x"), UploadId: aws.String("one"), PartNumber: &number})
		return err
	}
	for name, c := range map[string]struct {
		said error
		is   bool
	}{
		"part 1001":      {refused(1000, 1001), true},
		"another part":   {refused(0, 2), false},
		"S3's library":   {errors.New("exceeded total allowed MaxUploadParts (10000). Adjust PartSize to fit in this limit"), true},
		"Azure's blocks": {&azcore.ResponseError{StatusCode: 400, ErrorCode: "BlockListTooLong"}, true},
	} {
		var d diag.Diagnostic
		err := repoerr.Failed("s3://b", "storing it failed", "", "fix it", service{}.explain(c.said))
		if !errors.As(err, &d) || strings.Contains(d.Remedy, "part_size") != c.is {
			t.Errorf("%s: %v; %+v", name, err, d)
		}
	}
}
