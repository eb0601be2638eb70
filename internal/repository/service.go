package repository

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"syscall"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// service is an object storage as messages name it.
type service struct {
	url    string // without parameters
	bucket string // what holds the objects, by the service's own word: bucket "b"
	login  string // where credentials come from
	gentle bool   // an upload whose source fails leaves no object
}

// answer is what a server said, in the form of no library.
type answer struct {
	status  int
	code    string
	message string
}

func answered(err error) (a answer, ok bool) {
	var status *smithyhttp.ResponseError
	if errors.As(err, &status) {
		a.status, ok = status.HTTPStatusCode(), status.HTTPStatusCode() != 0
	}
	var api smithy.APIError
	if errors.As(err, &api) {
		a.code, a.message, ok = api.ErrorCode(), api.ErrorMessage(), true
	}
	var azure *azcore.ResponseError
	if errors.As(err, &azure) {
		a.status, a.code, ok = azure.StatusCode, azure.ErrorCode, true
	}
	var google *googleRefusal
	if errors.As(err, &google) {
		a, ok = google.answer, true
	}
	return a, ok
}

// explain says in plain words what a library's error means, and what helps. No
// address with parameters is left in it: those may hold a key.
func (s service) explain(err error) error {
	if err == nil {
		return nil
	}
	var known *repoerr.Trouble
	if errors.As(err, &known) {
		return known
	}
	var ours *repoerr.Error
	if errors.As(err, &ours) {
		return ours
	}
	if isOutOfParts(err) {
		return outOfParts(err)
	}
	// The service of Amazon's machines for credentials may answer as well, and it is not the bucket's.
	if a, ok := answered(err); ok && !strings.Contains(err.Error(), "no EC2 IMDS role found") {
		return s.explainAnswer(a, err)
	}
	return s.explainSilence(err)
}

func (s service) noBucket(err error) error {
	return repoerr.Plain("there is no "+s.bucket, "make it, or correct the repository's url; requeen makes none, since where it lies is yours to decide", err)
}

func (s service) explainAnswer(a answer, err error) error {
	said := a.code
	if a.status != 0 {
		said = strings.TrimSpace(fmt.Sprintf("%d %s", a.status, a.code))
	}
	has := func(codes ...string) bool {
		for _, c := range codes {
			if a.code == c {
				return true
			}
		}
		return false
	}
	switch {
	case has("NoSuchBucket", "ContainerNotFound"):
		return s.noBucket(err)
	case has("NotFound", "notFound") || (a.status == http.StatusNotFound && a.code == ""):
		return repoerr.Plain(fmt.Sprintf("the server says that it is not there (%s): the object, or the %s", said, s.bucket), "look whether the repository's url names the right place", err)
	case has("RequestTimeTooSkewed"):
		return repoerr.Plain("the server's clock and this machine's differ too much ("+said+")", "set this machine's clock", err)
	case a.wantsChecksum():
		return repoerr.Plain("the bucket takes no object without a checksum ("+said+")", "write ?request_checksum_calculation=when_supported into the repository's url", err)
	case a.keeps():
		return repoerr.Plain("a retention policy keeps what is there as it is ("+said+")", "wait until it lets go; requeen adds to such a bucket, and changes nothing in it", err)
	case has("InvalidObjectState", "BlobArchived"):
		return repoerr.Plain("the object was moved to cold storage ("+said+")", "have the storage bring it back (restore-object at S3, another access tier at Azure), then try again; let the rule that moved it leave manifest.json where it is", err)
	case has("InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthenticationFailed", "InvalidAuthenticationInfo", "ExpiredToken", "InvalidToken", "UnrecognizedClientException", "InvalidClientTokenId", "TokenRefreshRequired", "NoAuthenticationInformation", "XAdminUserNotFound") || a.status == http.StatusUnauthorized:
		return repoerr.Plain("the credentials were refused ("+said+")", "set valid ones: "+s.login, err)
	case has("PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "TemporaryRedirect") || a.status == http.StatusMovedPermanently:
		return repoerr.Plain("the "+s.bucket+" is in another region ("+said+")", "write its region into the repository's url: ?region=…", err)
	case has("QuotaExceeded", "XMinioAdminBucketQuotaExceeded", "XMinioStorageFull", "InsufficientAccountPermissions") || a.status == http.StatusInsufficientStorage:
		return repoerr.Plain("there is no room left ("+said+")", "raise the quota there, then run it again; requeen never removes a good backup to make room", errors.Join(err, syscall.ENOSPC))
	case has("AccessDenied", "AllAccessDisabled", "AuthorizationFailure", "AuthorizationPermissionMismatch", "Forbidden", "forbidden") || a.status == http.StatusForbidden:
		return s.denied(said, err)
	case has("SlowDown", "ServiceUnavailable", "ServerBusy", "Throttling", "ThrottlingException", "RequestLimitExceeded") || a.status == http.StatusServiceUnavailable || a.status == http.StatusTooManyRequests:
		return repoerr.Plain("the server is too busy ("+said+")", "run it again later", err)
	}
	text := "the server answered " + said
	if a.message != "" {
		text += ": " + strings.TrimRight(clean(a.message), ".")
	}
	return repoerr.Plain(text, "", err)
}

// denied explains a 403. Google has several causes for one, and only its message tells them apart.
func (s service) denied(said string, err error) error {
	text, remedy := "access was denied ("+said+")", "give these credentials the right to list, read, write and remove objects there, or set others: "+s.login
	var google *googleRefusal
	if errors.As(err, &google) && google.message != "" {
		text += ": " + strings.TrimRight(clean(google.message), ".")
		if google.code == "insufficientPermissions" || strings.Contains(google.message, " scope") {
			remedy = "the machine's access scopes limit its account, whatever its roles: stop the machine and give it the scope storage-rw, with gcloud compute instances set-service-account"
		}
	}
	return repoerr.Plain(text, remedy, errors.Join(err, fs.ErrPermission))
}

// explainSilence is for what is no server's answer.
func (s service) explainSilence(err error) error {
	const reach = "look whether this machine reaches the server, and whether the repository's url names the right one"
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	text := clean(err.Error())
	var silent errStalled
	var lookup *net.DNSError
	var op *net.OpError
	var address *url.Error
	switch {
	case strings.Contains(text, "Missing Region"):
		return repoerr.Plain("its region is not known", "write it into the repository's url, ?region=eu-west-1, or set AWS_REGION", err)
	case strings.Contains(err.Error(), errStalled{stallAfter}.Error()) && fetchesToken.MatchString(err.Error()):
		return repoerr.Plain("the credentials could not be fetched: "+errStalled{stallAfter}.Error(), "check the token server and the network, then run it again", err)
	case strings.Contains(text, "get credentials"), strings.Contains(text, "could not find default credentials"),
		strings.Contains(text, "DefaultAzureCredential"), strings.Contains(text, "failed to get shared config profile"):
		return repoerr.Plain("no credentials were found", "set them: "+s.login, err)
	case errors.As(err, &silent):
		return repoerr.Plain(silent.Error(), "run it again when the server or the line is well", err)
	case errors.As(err, &lookup):
		return repoerr.Plain("the server's name is not known: "+lookup.Error(), reach, err)
	case certificate(err):
		return repoerr.Plain("the server's certificate is not accepted: "+deepest(err), "have it signed by an authority that this machine trusts, or name that authority's file in AWS_CA_BUNDLE (s3://) or SSL_CERT_FILE", err)
	case errors.As(err, &op):
		return repoerr.Plain("the server can't be reached: "+op.Error(), reach, err)
	case errors.As(err, &address):
		return repoerr.Plain("the server can't be reached: "+clean(address.Err.Error()), reach, err)
	}
	return repoerr.Plain(text, "", err)
}

// fetchesToken matches the errors of the three libraries that fetch credentials. They keep only the words of a cause.
var fetchesToken = regexp.MustCompile(`get credentials|oauth2|Credential`)

func certificate(err error) bool {
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	return errors.As(err, &unknown) || errors.As(err, &name) || errors.As(err, &invalid)
}

func deepest(err error) string {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return clean(err.Error())
		}
		err = next
	}
}

// parameters are what follows a ? in an address.
var parameters = regexp.MustCompile(`\?[^\s"']*`)

// clean makes one line of bounded length of foreign words.
func clean(text string) string {
	text = strings.Join(strings.Fields(parameters.ReplaceAllString(text, "?…")), " ")
	if runes := []rune(text); len(runes) > 300 {
		text = string(runes[:300]) + "…"
	}
	return text
}

// notBuilt tells of a server that does not know what it was asked to do, as
// some know no conditional writes.
func notBuilt(err error) bool {
	a, ok := answered(err)
	return ok && (a.code == "NotImplemented" || a.status == http.StatusNotImplemented)
}

// unconditional tells of a server that refuses a write since it is conditional.
func unconditional(err error) bool {
	a, ok := answered(err)
	return notBuilt(err) || ok && a.status == http.StatusBadRequest && strings.Contains(strings.ToLower(a.message), "if-none-match")
}

// conflicts tells of a conditional write that ran into another one, and of
// which the server does not say who won.
func conflicts(err error) bool {
	a, ok := answered(err)
	return ok && (a.code == "ConditionalRequestConflict" || a.status == http.StatusConflict)
}
