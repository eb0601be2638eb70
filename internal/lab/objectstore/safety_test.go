//go:build lab

package objectstore

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository/bucketpolicy"
)

// expectSafety probes a repository with a key. A transient result ends with a question mark.
func expectSafety(t *testing.T, url string, key Key, want string) {
	t.Helper()
	for _, variable := range key.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	s := repositoryAt(t, url).ProbeDeletionProtection(t.Context())
	got := status.DescribeDeletionSafety(s)
	if s.IsTransient {
		got += "?"
	}
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

const (
	mayDelete  = "can be deleted from the server (the key may delete versions)"
	noVersions = "can be deleted from the server (the bucket keeps no versions)"
)

func TestSafetyOfKeys(t *testing.T) {
	p := StartProtected(t, "127.0.0.1")
	for range 2 { // the second probe finds the versions of the first
		expectSafety(t, p.URL(), ServerKey, "not known (the key can't delete versions, but their expiry could not be read: NotImplemented)")
		expectSafety(t, p.URL(), AdminKey, mayDelete)
	}
	for right, step := range map[string]string{"GetObjectVersion": "old versions could not be read", "ListBucketVersions": "old versions could not be listed",
		"PutObject": "a test file could not be written, overwritten and deleted"} {
		p.Configure(t, "policy", strings.Replace(bucketpolicy.VersionProtectingPolicyJSON(p.Bucket, p.Prefix, ServerKey.ID), `"s3:`+right+`",`, "", 1))
		expectSafety(t, p.URL(), ServerKey, "not known ("+step+": AccessDenied)")
	}
	p.Configure(t, "versioning", "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
	expectSafety(t, p.URL(), AdminKey, noVersions)
	p.Bucket = "plain"
	p.Configure(t, "", "")
	expectSafety(t, p.URL(), AdminKey, noVersions)
}

func TestSafetyAtACap(t *testing.T) {
	p := StartProtected(t, "127.0.0.1")
	front := Backblaze.Start(t, "127.0.0.1", p.Endpoint)
	front.IsFull.Store(true)
	p.Endpoint = front.Endpoint
	expectSafety(t, p.URL(), ServerKey, "not known (a test file could not be written, overwritten and deleted: the account has reached a cap)?")
}

// A proxy gives the gateway expiry rules and faults.
func TestSafetyOfRulesAndFaults(t *testing.T) {
	p := StartProtected(t, "127.0.0.1")
	gateway := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(p.Endpoint, "://")
	}}
	rule := func(filter, action string) string {
		return "<Rule><Status>Enabled</Status>" + filter + action + "</Rule>"
	}
	old := func(days string) string {
		return "<NoncurrentVersionExpiration><NoncurrentDays>" + days + "</NoncurrentDays></NoncurrentVersionExpiration>"
	}
	below := func(prefix string) string { return "<Filter><Prefix>" + prefix + "</Prefix></Filter>" }
	header := func(name string) func(*http.Request) bool {
		return func(r *http.Request) bool { return r.Header.Get(name) != "" }
	}
	isBatch := func(r *http.Request) bool { return r.Method == http.MethodPost }
	isSingle := func(r *http.Request) bool { return r.Method == http.MethodDelete && r.URL.Query().Has("versionId") }
	const current, tagged = "<Expiration><Days>90</Days></Expiration>", "<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>"
	for name, c := range map[string]struct {
		rule, code, want string
		fails            func(*http.Request) bool
		status           int
	}{
		"a longer rule":    {rule: rule("", old("90"))},
		"a part":           {rule: rule(below("place/prod.restic/node-"), old("1")), want: "safe for 1 day"},
		"another cluster":  {rule: rule(below("place/prod2/"), old("1")+current)},
		"the old form":     {rule: rule("<Prefix>logs/</Prefix>", old("1"))},
		"disabled":         {rule: strings.Replace(rule("", old("1")+current), "Enabled", "Disabled", 1)},
		"large files":      {rule: rule("<Filter><And><Prefix>pl</Prefix><ObjectSizeGreaterThan>99</ObjectSizeGreaterThan></And></Filter>", old("7")), want: "safe for 7 days"},
		"large, elsewhere": {rule: rule("<Filter><And><Prefix>x</Prefix><ObjectSizeGreaterThan>99</ObjectSizeGreaterThan></And></Filter>", old("7"))},
		"tagged":           {rule: rule(tagged, old("2")+current), want: "safe for 2 days"},
		"current files":    {rule: rule("", current), want: "not known (a rule of the bucket expires files that backups still need)"},
		"by number": {rule: strings.ReplaceAll(rule("", old("3")), "NoncurrentDays", "NewerNoncurrentVersions"),
			want: "can be deleted from the server (a rule of the bucket expires old versions by their number)"},
		"the batch fails":    {fails: isBatch, status: 500, code: "InternalError", want: "not known (the deletion of a version was not denied: InternalError)?"},
		"another 403":        {fails: isSingle, status: 403, code: "ExpiredToken", want: "not known (the deletion of a version was not denied: ExpiredToken)?"},
		"an ignored request": {fails: isSingle, status: 204, want: "not known (the deletion of a version was not denied: no clear answer)?"},
		"Amazon's bypass":    {fails: header("X-Amz-Bypass-Governance-Retention"), status: 400, code: "InvalidArgument"},
		"the purge fails":    {fails: header("X-Minio-Force-Delete"), status: 503, code: "SlowDown", want: "not known (a forced deletion was not denied: SlowDown)?"},
	} {
		t.Run(name, func(t *testing.T) {
			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method != http.MethodGet && !r.URL.Query().Has("delete") && r.URL.Path != "/backups/place/prod/.requeen-versions":
					t.Errorf("the probe changes more than its own object: %s %s", r.Method, r.URL)
				case c.fails != nil && c.fails(r):
					w.WriteHeader(c.status)
					_, _ = io.WriteString(w, "<Error><Code>"+c.code+"</Code></Error>")
				case r.URL.Query().Has("lifecycle"):
					_, _ = io.WriteString(w, "<LifecycleConfiguration>"+rule(below("place/"), old("30"))+c.rule+"</LifecycleConfiguration>")
				default:
					gateway.ServeHTTP(w, r)
				}
			}))
			defer front.Close()
			expectSafety(t, Protected{front.URL, p.Bucket, p.Prefix}.URL(), ServerKey, cmp.Or(c.want, "safe for 30 days"))
		})
	}
}
