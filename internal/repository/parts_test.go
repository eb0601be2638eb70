package repository

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// limitedS3 is an S3 server that takes a limited number of parts. It lists one earlier archive if last is set.
type limitedS3 struct {
	storetest.FakeS3Server
	limit int
	last  int64
}

func newLimitedS3(limit int, last int64) *limitedS3 {
	return &limitedS3{storetest.FakeS3Server{Objects: map[string][]byte{}, Parts: map[string][]byte{}}, limit, last}
}

func (s *limitedS3) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	query := q.URL.Query()
	switch number, _ := strconv.Atoi(query.Get("partNumber")); {
	case number > s.limit:
		storetest.S3ErrorHandler(400, "")(w, q)
	case query.Get("prefix") == "place/prod/" && s.last > 0:
		fmt.Fprintf(w, "<ListBucketResult><Name>bucket</Name><Contents><Key>place/prod/20200101T000000Z-abcdef/volume-db.tar.zst</Key><Size>%d</Size>"+
			"<LastModified>2020-01-01T00:00:00Z</LastModified></Contents></ListBucketResult>", s.last)
	case q.Method == http.MethodDelete && query.Has("uploadId"):
		s.Mu.Lock()
		defer s.Mu.Unlock()
		clear(s.Parts)
	default:
		s.FakeS3Server.ServeHTTP(w, q)
	}
}

func TestPartsFitTheArchive(t *testing.T) {
	data := storetest.Content(3, 23<<20)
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
			for number := 1; number == 1 || number < len(storage.Parts); number++ { // R2 takes only equal ones
				if size := len(storage.Parts[fmt.Sprintf("%05d", number)]); size != c.mebibytes<<20 {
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
	if _, err := r.PutAhead(ctx, testID, "volume-db.tar", bytes.NewReader(storetest.Content(3, 100_000)), nil); err != nil {
		t.Fatal(err)
	}
}
