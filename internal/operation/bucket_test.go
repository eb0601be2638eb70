package operation

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// unlockable starts an S3 server that ignores the condition of a write, as some do, and keeps
// nothing. It gives the URL of a bucket there, and the environment with which it is used.
func unlockable(t *testing.T) (url string, environment map[string]string) {
	return bucketThat(t, func(http.ResponseWriter) {})
}

// fullBucket is one whose quota is used up.
func fullBucket(t *testing.T) (url string, environment map[string]string) {
	return bucketThat(t, func(w http.ResponseWriter) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>QuotaExceeded</Code></Error>")
	})
}

// bucketThat is an empty bucket, and how it answers a write.
func bucketThat(t *testing.T, written func(http.ResponseWriter)) (url string, environment map[string]string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case q.URL.Query().Get("list-type") != "":
			fmt.Fprint(w, "<ListBucketResult><Name>bucket</Name><KeyCount>0</KeyCount></ListBucketResult>")
		case q.Method == http.MethodGet, q.Method == http.MethodHead:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, "<Error><Code>NoSuchKey</Code></Error>")
		case q.Method == http.MethodPut:
			written(w)
		}
	}))
	t.Cleanup(server.Close)
	return "s3://bucket/place?endpoint=" + server.URL, map[string]string{
		"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_PROFILE": "",
	}
}
