package s3

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// s3Store returns a store at an S3 server whose answers are the test's.
func s3Store(t *testing.T, answer http.HandlerFunc) store.Store {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	storetest.SetFakeS3Credentials(t)
	return Open(storetest.At(t, "s3://bucket/place?endpoint="+server.URL))
}

func TestContract(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store {
		return s3Store(t, (&storetest.FakeS3Server{Objects: map[string][]byte{}}).ServeHTTP)
	})
}

// A role is taken on, and every other parameter of the URL has its effect all the same.
func TestARoleDropsNoParameter(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/backup"
	asked := ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_ = q.ParseForm()
		asked = q.Form.Get("RoleArn")
		fmt.Fprint(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
			<AccessKeyId>OFTHEROLE</AccessKeyId><SecretAccessKey>hush</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration>
			</Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	}))
	defer server.Close()
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_STS": server.URL, "AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_PROFILE": "", "AWS_REGION": ""} {
		t.Setenv(name, value)
	}
	config := func(parameters string) aws.Config {
		t.Helper()
		query, err := url.ParseQuery(parameters)
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := loadAWSConfig(ctx, query, "", role)
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	o := s3.NewFromConfig(config("region=eu-west-1&fips=true&dualstack=true&request_checksum_calculation=when_required&response_checksum_validation=when_required")).Options()
	if o.Region != "eu-west-1" || o.EndpointOptions.UseFIPSEndpoint != aws.FIPSEndpointStateEnabled || o.EndpointOptions.UseDualStackEndpoint != aws.DualStackEndpointStateEnabled ||
		o.RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired || o.ResponseChecksumValidation != aws.ResponseChecksumValidationWhenRequired {
		t.Errorf("region %q, fips %v, dualstack %v, checksums %v and %v", o.Region, o.EndpointOptions.UseFIPSEndpoint, o.EndpointOptions.UseDualStackEndpoint, o.RequestChecksumCalculation, o.ResponseChecksumValidation)
	}
	// The token service of this test is at no address of Amazon's, which FIPS would want.
	if as, err := config("region=eu-west-1").Credentials.Retrieve(ctx); err != nil || as.AccessKeyID != "OFTHEROLE" || asked != role {
		t.Errorf("the credentials are %q, of the role %q: %v", as.AccessKeyID, asked, err)
	}
}

// Each object storage that a URL may name can be opened, with each of its parameters.
func TestEveryParameterIsTaken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte("[profile x]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"AWS_CONFIG_FILE": file, "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_PROFILE": "",
		"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	for _, b := range repourl.Buckets {
		for _, p := range b.Parameters {
			value := "x"
			if len(p.Values) > 0 {
				value = p.Values[0]
			}
			query := url.Values{p.Name: {value}}
			Open(storetest.At(t, "s3://bucket?"+query.Encode()))
			if _, err := loadAWSConfig(ctx, query, "", ""); b.Scheme == "s3" && err != nil {
				t.Errorf("%s=%s: %v", p.Name, value, err)
			}
		}
	}
}

// A connection that has died without a word takes no other request with it.
func TestRequestsShareNoConnection(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(server.Certificate())
	for name, tr := range map[string]*http.Transport{
		"Google's and Azure's": object.NewTransport(),
		"Amazon's":             awshttp.NewBuildableClient().WithTransportOptions(object.Tune).WithReadTimeout(0).GetTransport(),
	} {
		if tr.TLSClientConfig == nil {
			tr.TLSClientConfig = new(tls.Config)
		}
		tr.TLSClientConfig.RootCAs = trusted
		got, err := (&http.Client{Transport: tr}).Get(server.URL)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got.ProtoMajor != 1 {
			t.Errorf("%s speaks %s", name, got.Proto)
		}
		_ = got.Body.Close()
		tr.CloseIdleConnections()
	}
}

// The answer to a creation may be lost on the way: when the library tries again
// and is refused, the object is its own.
func TestCreateOnceWhoseAnswerWasLost(t *testing.T) {
	var stored []byte
	lost := true
	s := s3Store(t, func(w http.ResponseWriter, q *http.Request) {
		switch {
		case q.Method == http.MethodPut && stored == nil:
			stored, _ = io.ReadAll(q.Body)
			if lost {
				panic(http.ErrAbortHandler)
			}
		case q.Method == http.MethodPut:
			storetest.S3ErrorHandler(412, "PreconditionFailed")(w, q)
		default:
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_, _ = w.Write(stored)
		}
	})
	if err := s.CreateOnce(ctx, "prod/lock/000001.json", []byte("mine")); err != nil {
		t.Errorf("its own: %v", err)
	}
	if err := s.CreateOnce(ctx, "prod/lock/000001.json", []byte("other")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("another's: %v", err)
	}
}

// A connection that breaks is taken up where it was, as long as it brings
// something; an object that was replaced meanwhile is not pieced together.
func TestReadingGoesOnWhereItBroke(t *testing.T) {
	defer func(d, p time.Duration) { object.Pause, object.Patience = d, p }(object.Pause, object.Patience)
	object.Pause, object.Patience = time.Millisecond, time.Second
	data, modified := storetest.Content(9, 1<<20), time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	requests, broken, replaced := 0, false, false
	s := s3Store(t, func(w http.ResponseWriter, q *http.Request) {
		if requests++; requests > 1 && replaced {
			modified = modified.Add(time.Hour)
		}
		if requests > 1 && broken {
			panic(http.ErrAbortHandler)
		}
		http.ServeContent(&storetest.BreakingWriter{ResponseWriter: w, BytesLeft: 200_000}, q, "", modified, bytes.NewReader(data))
	})
	read := func() ([]byte, error) {
		requests = 0
		in, err := s.Open(ctx, "prod/x")
		if err != nil {
			return nil, err
		}
		defer in.Close()
		return io.ReadAll(in)
	}
	if got, err := read(); err != nil || !bytes.Equal(got, data) || requests < 5 {
		t.Errorf("%d bytes in %d requests: %v", len(got), requests, err)
	}
	broken = true
	if got, err := read(); err == nil {
		t.Errorf("%d bytes of a server that has died", len(got))
	}
	broken, replaced = false, true
	if got, err := read(); err == nil || !strings.Contains(err.Error(), "replaced") {
		t.Errorf("%d bytes of two objects: %v", len(got), err)
	}
}

// A line that is gone for a minute, as when a provider ends it each night, costs no upload and no
// reading of hours.
func TestALineThatIsGoneForAMinute(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	server := &storetest.FakeS3Server{Objects: map[string][]byte{}, Parts: map[string][]byte{}}
	s := s3Store(t, server.ServeHTTP)
	data := storetest.Content(7, object.MinPartSize+1000)
	server.SetBeforeRequest(storetest.DropRequests(7, func(q *http.Request) bool { return q.URL.Query().Has("partNumber") }))
	if err := store.WriteAll(ctx, s, "prod/x", data); err != nil {
		t.Fatalf("storing: %v", err)
	}
	again := s3Store(t, func(w http.ResponseWriter, q *http.Request) {
		server.ServeHTTP(&storetest.BreakingWriter{ResponseWriter: w, BytesLeft: 4 << 20}, q)
	})
	server.SetBeforeRequest(storetest.DropRequests(4, func(*http.Request) bool { return true })) // the library itself tries three times
	if got, err := store.ReadAll(ctx, again, "prod/x", int64(len(data))); err != nil || !bytes.Equal(got, data) {
		t.Errorf("reading: %d of %d bytes: %v", len(got), len(data), err)
	}
}

func TestUploadThatIsOutOfParts(t *testing.T) {
	refused := func(number int32) error {
		bucket, err := s3Store(t, storetest.S3ErrorHandler(400, "")).(*object.Store).OpenBucket(ctx)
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
		"part 1001":    {refused(1001), true},
		"another part": {refused(2), false},
		"S3's library": {errors.New("exceeded total allowed MaxUploadParts (10000). Adjust PartSize to fit in this limit"), true},
	} {
		var d diag.Diagnostic
		err := repoerr.Failed("s3://b", "storing it failed", "", "fix it", Open(storetest.At(t, "s3://b")).(*object.Store).Service.Explain(c.said))
		if !errors.As(err, &d) || strings.Contains(d.Remedy, "part_size") != c.is {
			t.Errorf("%s: %v; %+v", name, err, d)
		}
	}
}
