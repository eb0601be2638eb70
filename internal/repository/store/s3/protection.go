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

// probe tests whether the credentials can destroy old versions, by trying that on a test object. It changes no setting
// of the bucket.
type probe struct {
	client      *s3.Client
	bucket, key *string
	// These are the version IDs of the test object's first upload, second upload and delete marker.
	first, second, marker *string
}

const firstContent = "1"

var errVersionGone = errors.New("the version is gone")

// probeSafety determines whether backups in the bucket survive a misuse of the credentials. It tries to destroy the
// versions of the test object that put names, and then checks the lifecycle rules that apply to dirs.
func probeSafety(ctx context.Context, b *blob.Bucket, put s3.PutObjectInput, dirs []string) state.Safety {
	p := probe{bucket: put.Bucket, key: put.Key}
	b.As(&p.client)
	if err := p.write(ctx, put); err != nil {
		return notKnown("a test file could not be written, overwritten and deleted", err)
	}
	// R2 returns version IDs, but does not implement reading by them.
	if err := p.readFirst(ctx); errors.Is(err, errVersionGone) || hasCode(err, "NotImplemented") {
		return deletable("the bucket keeps no versions")
	} else if err != nil {
		return notKnown("old versions could not be read", err)
	}
	if _, err := p.findMarker(ctx); err != nil || p.marker == nil {
		return notKnown("old versions could not be listed", err)
	}
	if s := p.destroy(ctx); s.Result != state.Safe {
		return s
	}
	rules, err := p.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: p.bucket})
	if hasCode(err, "NoSuchLifecycleConfiguration") {
		return judgeRules(nil, dirs)
	} else if err != nil {
		return notKnown("the key can't delete versions, but their expiry could not be read", err)
	}
	return judgeRules(rules.Rules, dirs)
}

// write uploads, overwrites and deletes the test object, and records the version IDs of both uploads.
func (p *probe) write(ctx context.Context, put s3.PutObjectInput) (failure error) {
	version := func(content string) *string {
		put.Body = strings.NewReader(content)
		out, err := p.client.PutObject(ctx, &put)
		if failure = err; err != nil {
			return nil
		}
		return out.VersionId
	}
	if p.first = version(firstContent); failure != nil {
		return failure
	}
	p.second = version("2")
	return cmp.Or(failure, p.deleteOne(ctx, nil))
}

// readFirst checks that the test object's first version can still be read. It returns errVersionGone if the bucket does
// not have that version.
func (p *probe) readFirst(ctx context.Context) error {
	if id := aws.ToString(p.first); id == "" || id == "null" {
		return errVersionGone
	}
	out, err := p.client.GetObject(ctx, &s3.GetObjectInput{Bucket: p.bucket, Key: p.key, VersionId: p.first})
	if hasCode(err, "NoSuchVersion", "NoSuchKey") {
		return errVersionGone
	} else if err != nil {
		return err
	}
	defer func() { _ = out.Body.Close() }()
	content, err := io.ReadAll(io.LimitReader(out.Body, 2))
	if err == nil && string(content) != firstContent {
		return errors.New("the version has another content")
	}
	return err
}

// findMarker reports whether the test object's delete marker is listed. The first call records the newest marker as the
// probe's own. A listing without the first version is an error. Newer versions are listed first, so one page is enough.
func (p *probe) findMarker(ctx context.Context) (bool, error) {
	out, err := p.client.ListObjectVersions(ctx,
		&s3.ListObjectVersionsInput{Bucket: p.bucket, Prefix: p.key, MaxKeys: aws.Int32(100)})
	if err != nil {
		return false, err
	}
	isFirstVersion := func(v types.ObjectVersion) bool { return aws.ToString(v.VersionId) == *p.first }
	if !slices.ContainsFunc(out.Versions, isFirstVersion) {
		return false, errVersionGone
	}
	if p.marker == nil && len(out.DeleteMarkers) > 0 {
		p.marker = out.DeleteMarkers[0].VersionId
	}
	isOwnMarker := func(m types.DeleteMarkerEntry) bool { return aws.ToString(m.VersionId) == aws.ToString(p.marker) }
	return slices.ContainsFunc(out.DeleteMarkers, isOwnMarker), nil
}

// destroy tries every method of deleting a version of the test object, and judges the bucket by what remains. It also
// tries to delete the delete marker, which Object Lock never protects. A lock's period starts at the upload, so it
// would protect the probe's new version although it no longer protects old backup data.
func (p *probe) destroy(ctx context.Context) state.Safety {
	bypass := p.deleteOne(ctx, p.first, withHeader("X-Amz-Bypass-Governance-Retention"))
	answers := []error{
		p.deleteOne(ctx, p.first), p.deleteBatch(ctx, p.first),
		p.deleteOne(ctx, p.marker), p.deleteBatch(ctx, p.marker),
	}
	// Amazon rejects the bypass header as invalid in a bucket without Object Lock.
	if !hasCode(bypass, "InvalidArgument", "InvalidRequest") {
		answers = append(answers, bypass)
	}
	hasMarker, listErr := p.findMarker(ctx)
	readErr := p.readFirst(ctx)
	isGone := errors.Is(readErr, errVersionGone)
	isMarkerGone := listErr == nil && !hasMarker
	if isGone || isMarkerGone {
		if p.deleteOne(ctx, p.second) != nil {
			_ = p.deleteOne(ctx, nil) // if this fails too, the next probe deletes the object
		}
		if isGone {
			return deletable("the key may delete versions")
		}
		return deletable("the key may delete versions, and Object Lock holds only the newer files")
	}
	if err := cmp.Or(listErr, readErr); err != nil {
		return notKnown("old versions could not be read", err)
	}
	for _, err := range answers {
		if !hasCode(err, "AccessDenied") {
			return notKnown("the deletion of a version was not denied", err)
		}
	}
	return p.purge(ctx)
}

// purge tries MinIO's forced deletion, which removes all versions of an object, and returns Safe if the first version
// survives. Other servers only add a delete marker.
func (p *probe) purge(ctx context.Context) state.Safety {
	err := p.deleteOne(ctx, nil, withHeader("X-Minio-Force-Delete"))
	if err == nil || hasCode(err, "AccessDenied", "InvalidArgument", "InvalidRequest", "XMinioAdminInvalidArgument") {
		err = p.readFirst(ctx)
	}
	if errors.Is(err, errVersionGone) {
		return deletable("MinIO lets the key purge versions in a bucket without Object Lock")
	} else if err != nil {
		return notKnown("a forced deletion was not denied", err)
	}
	return state.Safety{Result: state.Safe}
}

func withHeader(name string) func(*s3.Options) {
	return s3.WithAPIOptions(smithyhttp.SetHeaderValue(name, "true"))
}

func (p *probe) deleteOne(ctx context.Context, version *string, options ...func(*s3.Options)) error {
	_, err := p.client.DeleteObject(ctx,
		&s3.DeleteObjectInput{Bucket: p.bucket, Key: p.key, VersionId: version}, options...)
	return err
}

func (p *probe) deleteBatch(ctx context.Context, version *string) error {
	in := &s3.DeleteObjectsInput{
		Bucket: p.bucket,
		Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: p.key, VersionId: version}}},
	}
	out, err := p.client.DeleteObjects(ctx, in, s3.WithAPIOptions(onlyMD5))
	if err == nil && len(out.Errors) > 0 {
		return &smithy.GenericAPIError{Code: aws.ToString(out.Errors[0].Code)}
	}
	return err
}

// onlyMD5 replaces the SDK's CRC checksum, which some servers reject, with the Content-MD5 header that they require.
func onlyMD5(stack *middleware.Stack) error {
	_, err := stack.Initialize.Remove("AWSChecksum:SetupInputContext")
	return cmp.Or(err, smithyhttp.AddContentChecksumMiddleware(stack))
}

// judgeRules rates a bucket's lifecycle rules for the objects in dirs. A Safe result includes the fewest days for which
// any rule keeps old versions. A rule that filters by size counts as applying to all objects. So does a rule for old
// versions that filters by tag, because the credentials may be able to set tags.
func judgeRules(rules []types.LifecycleRule, dirs []string) state.Safety {
	s := state.Safety{Result: state.Safe}
	expiresCurrent := false
	for _, rule := range rules {
		filter := cmp.Or(rule.Filter, &types.LifecycleRuleFilter{})
		and := cmp.Or(filter.And, &types.LifecycleRuleAndOperator{})
		//nolint:staticcheck // servers still return the deprecated rule.Prefix
		prefix := aws.ToString(cmp.Or(and.Prefix, filter.Prefix, rule.Prefix))
		overlaps := func(dir string) bool { return strings.HasPrefix(dir, prefix) || strings.HasPrefix(prefix, dir) }
		if rule.Status == types.ExpirationStatusDisabled || !slices.ContainsFunc(dirs, overlaps) {
			continue
		}
		filtersByTag := filter.Tag != nil || len(and.Tags) > 0
		if e := rule.Expiration; e != nil && !filtersByTag {
			if e.Date != nil || aws.ToInt32(e.Days) > 0 {
				expiresCurrent = true
			}
		}
		if e := rule.NoncurrentVersionExpiration; e != nil {
			days := int(aws.ToInt32(e.NoncurrentDays))
			if days <= 0 {
				return deletable("a rule of the bucket expires old versions by their number")
			}
			s.Days = min(cmp.Or(s.Days, days), days)
		}
	}
	if expiresCurrent {
		return state.Safety{Result: state.SafetyUnknown, Reason: "a rule of the bucket expires files that backups still need"}
	}
	return s
}

func hasCode(err error, codes ...string) bool {
	answer, _ := s3Answer(err)
	return slices.Contains(codes, answer.Code)
}

func deletable(reason string) state.Safety {
	return state.Safety{Result: state.Deletable, Reason: reason}
}

// notKnown returns the result SafetyUnknown for a step of the probe that failed with err. The result is transient
// unless the server denied the request or does not implement it.
func notKnown(step string, err error) state.Safety {
	answer, _ := s3Answer(err)
	if answer.IsLimit() {
		answer.Code = "the account has reached a cap"
	}
	return state.Safety{Result: state.SafetyUnknown, Reason: step + ": " + cmp.Or(answer.Code, "no clear answer"),
		IsTransient: answer.Code != "AccessDenied" && answer.Status != http.StatusNotImplemented}
}
