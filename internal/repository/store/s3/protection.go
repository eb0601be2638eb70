package s3

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/state"
)

// deletionProbe tests whether the credentials can destroy old versions, by trying that on a test object. It changes no
// setting of the bucket.
type deletionProbe struct {
	client      *s3.Client
	bucket, key *string
	// These are the version IDs of the test object's first upload, second upload and delete marker.
	firstVersionID, secondVersionID, deleteMarkerID *string
}

const firstVersionContent = "1"

var errVersionGone = errors.New("the version is gone")

// probeDeletionProtection determines whether backups in the bucket survive a misuse of the credentials. It tries to destroy
// the versions of the test object that put names, and then checks the lifecycle rules that apply to dirs.
func probeDeletionProtection(ctx context.Context, b *blob.Bucket, put s3.PutObjectInput, dirs []string) state.Safety {
	p := deletionProbe{bucket: put.Bucket, key: put.Key}
	b.As(&p.client)
	if err := p.createVersions(ctx, put); err != nil {
		return inconclusiveProbeResult("a test file could not be written, overwritten and deleted", err)
	}
	// R2 returns version IDs, but does not implement reading by them.
	if err := p.checkFirstVersionReadable(ctx); errors.Is(err, errVersionGone) || hasErrorCode(err, "NotImplemented") {
		return deletableResult("the bucket keeps no versions")
	} else if err != nil {
		return inconclusiveProbeResult("old versions could not be read", err)
	}
	if _, err := p.findDeleteMarker(ctx); err != nil || p.deleteMarkerID == nil {
		return inconclusiveProbeResult("old versions could not be listed", err)
	}
	if s := p.tryDeletingVersions(ctx); s.Result != state.SafetySafe {
		return s
	}
	rules, err := p.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: p.bucket})
	if hasErrorCode(err, "NoSuchLifecycleConfiguration") {
		return assessLifecycleRules(nil, dirs)
	} else if err != nil {
		return inconclusiveProbeResult("the key can't delete versions, but their expiry could not be read", err)
	}
	return assessLifecycleRules(rules.Rules, dirs)
}

// createVersions uploads, overwrites and deletes the test object, and records the version IDs of both uploads.
func (p *deletionProbe) createVersions(ctx context.Context, put s3.PutObjectInput) (failure error) {
	version := func(content string) *string {
		put.Body = strings.NewReader(content)
		out, err := p.client.PutObject(ctx, &put)
		if failure = err; err != nil {
			return nil
		}
		return out.VersionId
	}
	if p.firstVersionID = version(firstVersionContent); failure != nil {
		return failure
	}
	p.secondVersionID = version("2")
	return cmp.Or(failure, p.deleteVersion(ctx, nil))
}

// checkFirstVersionReadable checks that the test object's first version can still be read. It returns errVersionGone if
// the bucket does not have that version.
func (p *deletionProbe) checkFirstVersionReadable(ctx context.Context) error {
	if id := aws.ToString(p.firstVersionID); id == "" || id == "null" {
		return errVersionGone
	}
	out, err := p.client.GetObject(ctx, &s3.GetObjectInput{Bucket: p.bucket, Key: p.key, VersionId: p.firstVersionID})
	if hasErrorCode(err, "NoSuchVersion", "NoSuchKey") {
		return errVersionGone
	} else if err != nil {
		return err
	}
	defer func() { _ = out.Body.Close() }()
	content, err := io.ReadAll(io.LimitReader(out.Body, 2))
	if err == nil && string(content) != firstVersionContent {
		return errors.New("the version has another content")
	}
	return err
}

// findDeleteMarker reports whether the test object's delete marker is listed. The first call records the newest marker
// as the probe's own. A listing without the first version is an error. Newer versions are listed first, so one page is
// enough.
func (p *deletionProbe) findDeleteMarker(ctx context.Context) (bool, error) {
	out, err := p.client.ListObjectVersions(ctx,
		&s3.ListObjectVersionsInput{Bucket: p.bucket, Prefix: p.key, MaxKeys: aws.Int32(100)})
	if err != nil {
		return false, err
	}
	isFirstVersion := func(v types.ObjectVersion) bool { return aws.ToString(v.VersionId) == *p.firstVersionID }
	if !slices.ContainsFunc(out.Versions, isFirstVersion) {
		return false, errVersionGone
	}
	if p.deleteMarkerID == nil && len(out.DeleteMarkers) > 0 {
		p.deleteMarkerID = out.DeleteMarkers[0].VersionId
	}
	isOwnMarker := func(m types.DeleteMarkerEntry) bool {
		return aws.ToString(m.VersionId) == aws.ToString(p.deleteMarkerID)
	}
	return slices.ContainsFunc(out.DeleteMarkers, isOwnMarker), nil
}

// tryDeletingVersions tries every method of deleting a version of the test object, and judges the bucket by what
// remains. It also tries to delete the delete marker, which Object Lock never protects. A lock's period starts at the
// upload, so it would protect the probe's new version although it no longer protects old backup data.
func (p *deletionProbe) tryDeletingVersions(ctx context.Context) state.Safety {
	bypass := p.deleteVersion(ctx, p.firstVersionID, withHeaderSetToTrue("X-Amz-Bypass-Governance-Retention"))
	answers := []error{
		p.deleteVersion(ctx, p.firstVersionID), p.deleteVersionInBatch(ctx, p.firstVersionID),
		p.deleteVersion(ctx, p.deleteMarkerID), p.deleteVersionInBatch(ctx, p.deleteMarkerID),
	}
	// Amazon rejects the bypass header as invalid in a bucket without Object Lock.
	if !hasErrorCode(bypass, "InvalidArgument", "InvalidRequest") {
		answers = append(answers, bypass)
	}
	hasMarker, listErr := p.findDeleteMarker(ctx)
	readErr := p.checkFirstVersionReadable(ctx)
	isGone := errors.Is(readErr, errVersionGone)
	isMarkerGone := listErr == nil && !hasMarker
	if isGone || isMarkerGone {
		if p.deleteVersion(ctx, p.secondVersionID) != nil {
			_ = p.deleteVersion(ctx, nil) // if this fails too, the next probe deletes the object
		}
		result := deletableResult("the key may delete versions")
		if result.CanDeleteVersions = true; !isGone {
			result.Reason += ", and Object Lock holds only the newer files"
		}
		return result
	}
	if err := cmp.Or(listErr, readErr); err != nil {
		return inconclusiveProbeResult("old versions could not be read", err)
	}
	for _, err := range answers {
		if !hasErrorCode(err, "AccessDenied") {
			return inconclusiveProbeResult("the deletion of a version was not denied", err)
		}
	}
	return p.tryMinIOForceDelete(ctx)
}

// tryMinIOForceDelete tries MinIO's forced deletion, which removes all versions of an object, and returns Safe if the
// first version survives. Other servers only add a delete marker.
func (p *deletionProbe) tryMinIOForceDelete(ctx context.Context) state.Safety {
	err := p.deleteVersion(ctx, nil, withHeaderSetToTrue("X-Minio-Force-Delete"))
	if err == nil || hasErrorCode(err, "AccessDenied", "InvalidArgument", "InvalidRequest", "XMinioAdminInvalidArgument") {
		err = p.checkFirstVersionReadable(ctx)
	}
	if errors.Is(err, errVersionGone) {
		return deletableResult("MinIO lets the key purge versions in a bucket without Object Lock")
	} else if err != nil {
		return inconclusiveProbeResult("a forced deletion was not denied", err)
	}
	return state.Safety{Result: state.SafetySafe}
}

func withHeaderSetToTrue(name string) func(*s3.Options) {
	return s3.WithAPIOptions(smithyhttp.SetHeaderValue(name, "true"))
}

func (p *deletionProbe) deleteVersion(ctx context.Context, version *string, options ...func(*s3.Options)) error {
	_, err := p.client.DeleteObject(ctx,
		&s3.DeleteObjectInput{Bucket: p.bucket, Key: p.key, VersionId: version}, options...)
	return err
}

func (p *deletionProbe) deleteVersionInBatch(ctx context.Context, version *string) error {
	in := &s3.DeleteObjectsInput{
		Bucket: p.bucket,
		Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: p.key, VersionId: version}}},
	}
	out, err := p.client.DeleteObjects(ctx, in, s3.WithAPIOptions(useContentMD5))
	if err == nil && len(out.Errors) > 0 {
		return &smithy.GenericAPIError{Code: aws.ToString(out.Errors[0].Code)}
	}
	return err
}

// useContentMD5 replaces the SDK's CRC checksum, which some servers reject, with the Content-MD5 header that they
// require.
func useContentMD5(stack *middleware.Stack) error {
	_, err := stack.Initialize.Remove("AWSChecksum:SetupInputContext")
	return cmp.Or(err, smithyhttp.AddContentChecksumMiddleware(stack))
}

// lifecycleRuleScope returns the key prefix to which a rule applies, and whether the rule also filters by tag. A rule
// with neither a filter nor a prefix applies to the whole bucket.
func lifecycleRuleScope(rule types.LifecycleRule) (prefix string, filtersByTag bool) {
	found := rule.Prefix //nolint:staticcheck // servers still return the deprecated rule.Prefix
	if filter := rule.Filter; filter != nil {
		found, filtersByTag = cmp.Or(filter.Prefix, found), filter.Tag != nil
		if and := filter.And; and != nil {
			found, filtersByTag = cmp.Or(and.Prefix, found), filtersByTag || len(and.Tags) > 0
		}
	}
	return aws.ToString(found), filtersByTag
}

// assessLifecycleRules rates a bucket's lifecycle rules for the objects in dirs. A Safe result includes the fewest days
// for which any rule keeps old versions. A rule that filters by size counts as applying to all objects. So does a rule
// for old versions that filters by tag, because the credentials may be able to set tags.
func assessLifecycleRules(rules []types.LifecycleRule, dirs []string) state.Safety {
	s := state.Safety{Result: state.SafetySafe}
	expiresCurrent := false
	for _, rule := range rules {
		prefix, filtersByTag := lifecycleRuleScope(rule)
		overlaps := func(dir string) bool { return strings.HasPrefix(dir, prefix) || strings.HasPrefix(prefix, dir) }
		if rule.Status == types.ExpirationStatusDisabled || !slices.ContainsFunc(dirs, overlaps) {
			continue
		}
		if e := rule.Expiration; e != nil && !filtersByTag {
			if e.Date != nil || aws.ToInt32(e.Days) > 0 {
				expiresCurrent = true
			}
		}
		if e := rule.NoncurrentVersionExpiration; e != nil {
			days := int(aws.ToInt32(e.NoncurrentDays))
			if days <= 0 {
				return deletableResult("a rule of the bucket expires old versions by their number")
			}
			s.Days = min(cmp.Or(s.Days, days), days)
		}
	}
	if expiresCurrent {
		return state.Safety{Result: state.SafetyUnknown, Reason: "a rule of the bucket expires files that backups still need"}
	}
	return s
}

func hasErrorCode(err error, codes ...string) bool {
	answer, _ := parseErrorResponse(err)
	return slices.Contains(codes, answer.Code)
}

func deletableResult(reason string) state.Safety {
	return state.Safety{Result: state.SafetyDeletable, Reason: reason}
}

// inconclusiveProbeResult returns the result SafetyUnknown for a step of the probe that failed with err. The result is
// transient unless the server denied the request or does not implement it.
func inconclusiveProbeResult(step string, err error) state.Safety {
	answer, _ := parseErrorResponse(err)
	if answer.IsLimit() {
		answer.Code = "the account has reached a cap"
	}
	return state.Safety{Result: state.SafetyUnknown, Reason: step + ": " + cmp.Or(answer.Code, "no clear answer"),
		IsTransient: answer.Code != "AccessDenied" && answer.Status != http.StatusNotImplemented}
}
