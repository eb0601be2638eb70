package object

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// Service is an object storage as messages name it.
type Service struct {
	Bucket string // what holds the objects, by the service's own word: bucket "b"
	Login  string // where credentials come from
	Gentle bool   // an upload whose source fails leaves no object
	// Answered returns what the server said in an error of the service's library, and false where it said nothing.
	Answered func(error) (Answer, bool)
	// IsOutOfParts reports whether an upload has more parts than the service takes; nil where it takes any number.
	IsOutOfParts func(error) bool
}

// Answer is what a server said, in the form of no library.
type Answer struct {
	Status  int
	Code    string
	Message string
	Remedy  string // for a service that denies access for several reasons
	// Request has the credentials that Message may repeat; it may be nil.
	Request *http.Request
}

// Explain says in plain words what a library's error means, and what helps. No
// address with parameters is left in it: those may hold a key.
func (s Service) Explain(err error) error {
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
	if s.IsOutOfParts != nil && s.IsOutOfParts(err) {
		return repoerr.Plain("the archive has more parts than the storage allows, since it is larger than expected",
			"set a larger part size, in MiB, in the repository's url: "+
				"?part_size=64 is enough for 62 GiB in 1,000 parts", err)
	}
	// The service of Amazon's machines for credentials may answer as well, and it is not the bucket's.
	if a, ok := s.Answered(err); ok && !strings.Contains(err.Error(), "no EC2 IMDS role found") {
		return s.explainAnswer(a, errors.Join(err, a.refusal()))
	}
	return s.explainSilence(err)
}

func (s Service) explainAnswer(a Answer, err error) error {
	said := a.Code
	if a.Status != 0 {
		said = strings.TrimSpace(fmt.Sprintf("%d %s", a.Status, a.Code))
	}
	quoted := "(" + said + ")" + a.quotation()
	has := func(codes ...string) bool { return slices.Contains(codes, a.Code) }
	switch {
	case has("NoSuchBucket", "ContainerNotFound"):
		return repoerr.Plain("there is no "+s.Bucket,
			"create it, or correct the repository's url; requeen never creates one, "+
				"because you must choose its location", err)
	case has("NotFound", "notFound") || (a.Status == http.StatusNotFound && a.Code == ""):
		return repoerr.Plain(fmt.Sprintf("the server can't find the object or the %s (%s)", s.Bucket, said),
			"check the repository's url", err)
	case has("RequestTimeTooSkewed"):
		return repoerr.Plain("the server's clock and this machine's differ too much "+quoted, "set this machine's clock", err)
	case a.wantsChecksum():
		return repoerr.Plain("the bucket requires a checksum for each object "+quoted,
			"write ?request_checksum_calculation=when_supported into the repository's url", err)
	case a.keeps():
		return repoerr.Plain("a retention policy protects the object "+quoted,
			"wait until the retention period ends; requeen only adds objects to such a bucket", err)
	case has("InvalidObjectState", "BlobArchived"):
		return repoerr.Plain("the object was moved to cold storage "+quoted,
			"retrieve it (restore-object on S3, another access tier on Azure), then try again; "+
				"exclude manifest.json from the lifecycle rule that moved it", err)
	case has("InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthenticationFailed", "InvalidAuthenticationInfo", "ExpiredToken", "InvalidToken", "UnrecognizedClientException", "InvalidClientTokenId", "TokenRefreshRequired", "NoAuthenticationInformation", "XAdminUserNotFound") || a.Status == http.StatusUnauthorized || wrongKey.MatchString(a.Message):
		return repoerr.Plain("the credentials were refused "+quoted, "set valid ones: "+s.Login, err)
	case has("PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "TemporaryRedirect") || a.Status == http.StatusMovedPermanently:
		return repoerr.Plain("the "+s.Bucket+" is in another region "+quoted, "write its region into the repository's url: ?region=…", err)
	case a.isFull():
		return repoerr.Plain("there is no space left "+quoted,
			"raise the quota, then run the command again; requeen never removes a good backup to free space",
			errors.Join(err, syscall.ENOSPC))
	case a.IsLimit():
		return repoerr.Plain("the account has reached a cap "+quoted,
			"raise the account's cap at the provider, then run the command again", err)
	case has("AccessDenied", "AllAccessDisabled", "AuthorizationFailure", "AuthorizationPermissionMismatch", "Forbidden", "forbidden") || a.Status == http.StatusForbidden:
		remedy := cmp.Or(a.Remedy, "give these credentials the right to list, read, write and remove objects there, or set others: "+s.Login)
		return repoerr.Plain("access was denied "+quoted, remedy, errors.Join(err, fs.ErrPermission))
	case has("SlowDown", "ServiceUnavailable", "ServerBusy", "Throttling", "ThrottlingException", "RequestLimitExceeded") || a.Status == http.StatusServiceUnavailable || a.Status == http.StatusTooManyRequests:
		return repoerr.Plain("the server is too busy "+quoted, "run the command again later", err)
	}
	return repoerr.Plain("the server answered "+said+a.quotation(), "", err)
}

// credentials matches the parts of an Authorization header that are not shown. A user may have set the secret as the key's ID.
var credentials = regexp.MustCompile(`Credential=(.+?)/\d{8}/|(?:Signature=|Bearer |SharedKey \w+:)(\S+)`)

// quotation returns a colon and the server's message without credentials, or "" if the message adds nothing to the code.
func (a Answer) quotation() string {
	text := a.Message
	if r := a.Request; r != nil {
		secrets := []string{r.Header.Get("X-Amz-Security-Token"), r.URL.Query().Get("sig")}
		for _, found := range credentials.FindAllStringSubmatch(r.Header.Get("Authorization"), -1) {
			secrets = append(secrets, found[1:]...)
		}
		for _, secret := range secrets {
			if len(secret) >= 8 { // a shorter ID is an ordinary word
				text = strings.ReplaceAll(text, secret, "(sensitive)")
			}
		}
	}
	text = strings.TrimRight(clean(text), ".")
	if text == "" || text == "UnknownError" || strings.EqualFold(strings.ReplaceAll(text, " ", ""), a.Code) { // Amazon's library fills in UnknownError
		return ""
	}
	return ": " + text
}

// Garage answers a wrong key with the code AccessDenied.
var wrongKey = regexp.MustCompile(`^Forbidden: (Invalid signature|No such key)`)

// Backblaze's caps and Garage's quotas have the code AccessDenied, so only the message names them.
var noRoom = regexp.MustCompile(`QuotaExceeded|XMinioStorageFull|storage cap exceeded|quota is reached`)

func (a Answer) isFull() bool {
	return a.Status == http.StatusInsufficientStorage || noRoom.MatchString(a.Code+" "+a.Message)
}

// IsLimit reports whether the account has reached a quota or a cap.
func (a Answer) IsLimit() bool { return a.isFull() || strings.Contains(a.Message, "cap exceeded") }

// explainSilence is for what is no server's answer.
func (s Service) explainSilence(err error) error {
	const reach = "check that this machine reaches the server, and that the repository's url names the right one"
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	text, away := clean(err.Error()), errors.Join(err, repoerr.ErrAway)
	var silent errStalled
	var lookup *net.DNSError
	var op *net.OpError
	var address *url.Error
	// The libraries that fetch tokens may keep only the text of the transport's error. Both sides use the same method.
	isStalled := errors.As(err, &silent) || strings.Contains(err.Error(), errStalled{StallAfter}.Error())
	switch {
	case strings.Contains(text, "Missing Region"):
		return repoerr.Plain("its region is not known", "write it into the repository's url, ?region=eu-west-1, or set AWS_REGION", err)
	case isStalled && fetchesToken.MatchString(err.Error()):
		return repoerr.Plain("the credentials could not be fetched: "+errStalled{StallAfter}.Error(),
			"check the token server and the network, then run the command again", err)
	case strings.Contains(text, "get credentials"), strings.Contains(text, "could not find default credentials"),
		strings.Contains(text, "DefaultAzureCredential"), strings.Contains(text, "failed to get shared config profile"):
		return repoerr.Plain("no credentials were found", "set them: "+s.Login, err)
	case errors.As(err, &silent):
		return repoerr.Plain(silent.Error(), "check the server and the network, then run the command again", away)
	case errors.As(err, &lookup):
		return repoerr.Plain("the server's name can't be resolved: "+lookup.Error(), reach, away)
	case IsCertificateError(err):
		return repoerr.Plain("the server's certificate is not accepted: "+deepest(err), "have it signed by an authority that this machine trusts, or name that authority's file in AWS_CA_BUNDLE (s3://) or SSL_CERT_FILE", err)
	case errors.As(err, &op):
		return repoerr.Plain("the server can't be reached: "+op.Error(), reach, away)
	case errors.As(err, &address):
		return repoerr.Plain("the server can't be reached: "+clean(address.Err.Error()), reach, away)
	}
	return repoerr.Plain(text, "", err)
}

// fetchesToken matches the errors of the three libraries that fetch credentials. They keep only the words of a cause.
var fetchesToken = regexp.MustCompile(`get credentials|oauth2|Credential`)

// IsCertificateError reports whether a server's certificate was not accepted.
func IsCertificateError(err error) bool {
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
func (a Answer) notBuilt() bool {
	return a.Code == "NotImplemented" || a.Status == http.StatusNotImplemented
}

// unconditional tells of a server that refuses a write since it is conditional.
func (a Answer) unconditional() bool {
	return a.notBuilt() || (a.Status == http.StatusBadRequest && strings.Contains(strings.ToLower(a.Message), "if-none-match"))
}

// conflicts tells of a conditional write that ran into another one, and of
// which the server does not say who won.
func (a Answer) conflicts() bool {
	return a.Code == "ConditionalRequestConflict" || a.Status == http.StatusConflict
}

// refusal returns store.ErrUnderRetention or store.ErrChangeDeclined for an answer that refuses a change for good,
// repoerr.ErrAway for that of a server that is busy or of its proxy, else nil.
func (a Answer) refusal() error {
	if a.keeps() {
		return store.ErrUnderRetention
	}
	if a.IsLimit() {
		return nil
	}
	switch a.Status {
	case http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusConflict, http.StatusPreconditionFailed:
		return store.ErrChangeDeclined
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return repoerr.ErrAway
	}
	return nil
}

// retention are the words of the services for what a policy or a hold keeps as it is.
var retention = regexp.MustCompile(`(?i)retention|immutable|worm|legal ?hold|active .*hold|object ?lock`)

// named are the words of a message that name something, such as a bucket called
// worm-backups, or the right to look at a retention.
var named = regexp.MustCompile(`\S*[^\s.][-/:_.][^\s.]\S*`)

func (a Answer) keeps() bool {
	return a.Status >= 400 && a.Status < 500 && !a.wantsChecksum() && retention.MatchString(a.Code+" "+named.ReplaceAllString(a.Message, ""))
}

// wantsChecksum tells of a bucket with an object lock, which takes no object without.
func (a Answer) wantsChecksum() bool {
	return strings.Contains(a.Message, "Content-MD5") && !strings.HasSuffix(a.Code, "Digest")
}
