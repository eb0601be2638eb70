// Package s3 stores a backup repository in a bucket of Amazon S3 or of an S3-compatible server.
package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"gocloud.dev/blob"
	"gocloud.dev/blob/s3blob"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/state"
)

const credentialsHint = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile (AWS_PROFILE or ?profile=…), " +
	"or the machine's role"

// Open returns the store for an s3:// URL. It handles some of the URL's parameters itself, and passes the others to the
// AWS SDK's configuration.
func Open(o store.Options) store.Store {
	p := object.ParseLocation(o)
	endpoint := strings.TrimSuffix(p.TakeParameter("endpoint"), "/")
	role := p.TakeParameter("role")
	pathStyle := p.TakeBoolParameter("use_path_style", endpoint != "")
	accelerate := p.TakeBoolParameter("accelerate", false)
	options := s3blob.Options{
		EncryptionType:  types.ServerSideEncryption(p.TakeParameter("ssetype")),
		KMSEncryptionID: p.TakeParameter("kmskeyid"),
	}
	connect := func(ctx context.Context) (*s3.Client, error) {
		cfg, err := loadAWSConfig(ctx, p.UnconsumedQuery, endpoint, role)
		if err != nil {
			return nil, err
		}
		return s3.NewFromConfig(cfg, func(o *s3.Options) {
			o.UsePathStyle, o.UseAccelerate = pathStyle, accelerate
			o.APIOptions = append(o.APIOptions, addVersionMiddleware)
			if endpoint != "" {
				o.BaseEndpoint = aws.String(endpoint)
			}
		}), nil
	}
	dial := func(ctx context.Context) (*blob.Bucket, error) {
		client, err := connect(ctx)
		if err != nil {
			return nil, err
		}
		options.RequestChecksumCalculation = client.Options().RequestChecksumCalculation
		return s3blob.OpenBucket(ctx, client, p.Name, &options)
	}
	putInput := func(key string) s3.PutObjectInput {
		put := s3.PutObjectInput{Bucket: &p.Name, Key: &key, ServerSideEncryption: options.EncryptionType}
		if options.KMSEncryptionID != "" {
			put.SSEKMSKeyId = &options.KMSEncryptionID
		}
		return put
	}
	return &object.Store{
		Service: object.Service{
			Bucket: "bucket " + p.Name, Login: credentialsHint, Gentle: true,
			Answered: parseErrorResponse, IsOutOfParts: isTooManyPartsError,
		},
		BucketLocation:     p,
		OpenBucket:         dial,
		BeforeList:         validateListingResponse,
		NewBeforeWriteHook: newUploadConfigurer,
		WasRangeIgnored:    wasRangeRequestIgnored,
		ListVersions:       listVersions,
		CanSignURLs:        true,
		LoadCABundle: func(ctx context.Context) ([]byte, error) {
			cfg, err := loadAWSConfig(ctx, p.UnconsumedQuery, endpoint, role)
			if err != nil {
				return nil, err
			}
			return readCABundle(cfg)
		},
		MaxUploadParts: func(ctx context.Context, b *blob.Bucket, key string) int64 {
			begin := &s3.CreateMultipartUploadInput{Bucket: &p.Name, Key: &key, ServerSideEncryption: options.EncryptionType}
			if options.KMSEncryptionID != "" {
				begin.SSEKMSKeyId = &options.KMSEncryptionID
			}
			return probeMaxParts(ctx, b, begin)
		},
		ProbeDeletionProtection: func(ctx context.Context, b *blob.Bucket, key string, dirs []string) state.Safety {
			return probeDeletionProtection(ctx, b, putInput(key), dirs)
		},
		PutSingleRequest: func(ctx context.Context, b *blob.Bucket, key string, content []byte, sums object.Checksums) error {
			return putWithChecksums(ctx, b, putInput(key), content, sums)
		},
		// The blob library would first spend a request on checking that the object exists.
		TryDelete: func(ctx context.Context, b *blob.Bucket, key string) bool {
			var client *s3.Client
			if !b.As(&client) {
				return false
			}
			_, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &p.Name, Key: &key})
			return err == nil
		},
		ResticEnvironment: func(ctx context.Context, dir string) (map[string]string, error) {
			if options.EncryptionType != "" || options.KMSEncryptionID != "" {
				return nil, store.DirectWriteUnsupportedError("restic does not support ssetype or kmskeyid")
			}
			client, err := connect(ctx)
			if err != nil {
				return nil, err
			}
			return resticEnvironment(ctx, client.Options(), p.Name, dir)
		},
		AbortUploads: func(
			ctx context.Context, b *blob.Bucket, prefix string, isAbandoned func(string, time.Time) bool,
		) ([]string, error) {
			return abortAbandonedUploads(ctx, b, p.Name, prefix, isAbandoned)
		},
	}
}

// readCABundle returns the content of the file that AWS_CA_BUNDLE or the profile's ca_bundle names, or nil if neither
// is set.
func readCABundle(cfg aws.Config) ([]byte, error) {
	var file string
	for _, source := range cfg.ConfigSources {
		switch source := source.(type) {
		case config.EnvConfig:
			file = cmp.Or(file, source.CustomCABundle)
		case config.SharedConfig:
			file = cmp.Or(file, source.CustomCABundle)
		}
	}
	if file == "" {
		return nil, nil
	}
	return os.ReadFile(file)
}

// loadAWSConfig loads the AWS configuration from its usual sources, and applies the URL's parameters. A server other
// than Amazon's may support neither regions nor the newer checksums, so with a custom endpoint both default to values
// that every server accepts.
func loadAWSConfig(ctx context.Context, parameters url.Values, endpoint, role string) (aws.Config, error) {
	// The SDK's read timeout is disabled, because it would not count the sending of a request as activity.
	client := awshttp.NewBuildableClient().WithTransportOptions(object.Tune).WithReadTimeout(0)
	load := []func(*config.LoadOptions) error{
		config.WithHTTPClient(client), // also used for the servers that issue credentials
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithDefaultsMode(aws.DefaultsModeLegacy), // any other mode replaces the client's dialer
		config.WithLogger(logging.Nop{}),                // the SDK must not print; its errors carry what matters
		config.WithRetryer(func() aws.Retryer {
			return retry.NewStandard(retryOnTooManyRequests, func(o *retry.StandardOptions) {
				o.RateLimiter = ratelimit.None
				o.MaxBackoff = 20 * object.Pause
			})
		}),
	}
	if region := parameters.Get("region"); region != "" {
		load = append(load, config.WithRegion(region))
	}
	if profile := parameters.Get("profile"); profile != "" {
		load = append(load, config.WithSharedConfigProfile(profile))
	}
	if parameters.Get("dualstack") == "true" {
		load = append(load, config.WithUseDualStackEndpoint(aws.DualStackEndpointStateEnabled))
	}
	if parameters.Get("fips") == "true" {
		load = append(load, config.WithUseFIPSEndpoint(aws.FIPSEndpointStateEnabled))
	}
	switch sums := parameters.Get("request_checksum_calculation"); {
	case sums == "when_required", sums == "" && endpoint != "":
		load = append(load, config.WithRequestChecksumCalculation(aws.RequestChecksumCalculationWhenRequired))
	case sums != "":
		load = append(load, config.WithRequestChecksumCalculation(aws.RequestChecksumCalculationWhenSupported))
	}
	switch sums := parameters.Get("response_checksum_validation"); {
	case sums == "when_required", sums == "" && endpoint != "":
		load = append(load, config.WithResponseChecksumValidation(aws.ResponseChecksumValidationWhenRequired))
	case sums != "":
		load = append(load, config.WithResponseChecksumValidation(aws.ResponseChecksumValidationWhenSupported))
	}
	cfg, err := config.LoadDefaultConfig(ctx, load...)
	if err != nil {
		return cfg, err
	}
	if cfg.Region == "" && endpoint != "" {
		cfg.Region = "us-east-1"
	}
	if role != "" {
		// The library's own support for roles would load a separate configuration, without the settings above.
		cfg.Credentials = aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), role))
	}
	return cfg, nil
}

// retryOnTooManyRequests makes the SDK retry a request after HTTP status 429. Amazon never sends that status, but R2
// accepts only one write per second to each key.
func retryOnTooManyRequests(o *retry.StandardOptions) {
	o.Retryables = append(o.Retryables, retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusTooManyRequests: {}}})
	o.Backoff = retry.BackoffDelayerFunc(func(try int, err error) (time.Duration, error) {
		if a, _ := parseErrorResponse(err); a.Status == http.StatusTooManyRequests {
			return object.PauseBefore(max(try, 1)), nil
		}
		return retry.NewExponentialJitterBackoff(o.MaxBackoff).BackoffDelay(try, err)
	})
}

const s3MaxParts = 10_000

// parseErrorResponse extracts the server's response from an error of the SDK, and reports whether the error contains
// one.
func parseErrorResponse(err error) (a object.Answer, ok bool) {
	var status *smithyhttp.ResponseError
	if errors.As(err, &status) {
		a.Status, ok = status.HTTPStatusCode(), status.HTTPStatusCode() != 0
		a.Request = status.Response.Request
	}
	var api smithy.APIError
	if errors.As(err, &api) {
		a.Code, a.Message, ok = api.ErrorCode(), api.ErrorMessage(), true
	}
	return a, ok
}

// isTooManyPartsError reports whether err means that an upload has more parts than the server accepts.
func isTooManyPartsError(err error) bool {
	if strings.Contains(err.Error(), "MaxUploadParts") {
		return true
	}
	a, _ := parseErrorResponse(err)
	var refused *smithyhttp.ResponseError
	if a.Status != http.StatusBadRequest || !errors.As(err, &refused) || refused.Response.Request == nil {
		return false
	}
	number, _ := strconv.Atoi(refused.Response.Request.URL.Query().Get("partNumber"))
	if number == object.LowestPartCountLimit+1 {
		return true
	}
	return number > 1 && strings.Contains(strings.ToLower(a.Message), "part number")
}

var errNotAListing = repoerr.Plain("the server's response is not an object listing",
	"check that an S3 server answers at the repository's url, and not a proxy or captive portal", nil)

// validateListingResponse is a BeforeList hook that makes a listing fail unless the response really is an S3 listing.
// The SDK would take an empty response for an empty bucket (safety rule 4).
func validateListingResponse(as func(any) bool) error {
	var options *[]func(*s3.Options)
	if !as(&options) {
		return nil
	}
	validate := middleware.InitializeMiddlewareFunc("requeen: is it a listing", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		out, metadata, err := next.HandleInitialize(ctx, in)
		if err == nil && !hasListingFields(out) {
			err = errNotAListing
		}
		return out, metadata, err
	})
	*options = append(*options, func(o *s3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(validate, middleware.Before)
		})
	})
	return nil
}

// hasListingFields reports whether a response has any of the fields that even the listing of an empty bucket has.
func hasListingFields(out middleware.InitializeOutput) bool {
	listing, ok := out.Result.(*s3.ListObjectsV2Output)
	if !ok {
		return false
	}
	return listing.Name != nil || listing.KeyCount != nil || listing.IsTruncated != nil
}

// newUploadConfigurer returns a BeforeWrite hook that sets an upload's retries and part size, and makes the first part
// as large as the others. By default the SDK reads 16 MB into a growing buffer before it switches to multipart, which
// takes twice as much memory as the rest of the upload.
func newUploadConfigurer(b *blob.Bucket, partSize int64) func(as func(any) bool) error {
	var client *s3.Client
	known := b.As(&client)
	if known {
		client = s3.New(client.Options(), func(o *s3.Options) {
			o.RetryMaxAttempts = 0 // the inherited limit is meant for all other requests
			o.Retryer = retry.NewStandard(retryOnTooManyRequests, func(o *retry.StandardOptions) {
				o.MaxAttempts = object.MaxPartUploadAttempts
				o.Backoff = retry.BackoffDelayerFunc(func(try int, _ error) (time.Duration, error) {
					return object.PauseBefore(try), nil
				})
			})
		})
	}
	return func(as func(any) bool) error {
		var uploads *transfermanager.Client
		if !known || !as(&uploads) {
			return nil
		}
		*uploads = *transfermanager.New(client, func(o *transfermanager.Options) {
			o.RequestChecksumCalculation = client.Options().RequestChecksumCalculation
			o.PartSizeBytes, o.MultipartUploadThreshold, o.Concurrency = partSize, partSize, object.ConcurrentUploadParts
		})
		return nil
	}
}

// probeMaxParts returns the maximum number of parts that the server accepts in one upload. S3 has no request for that,
// so the function starts an upload, sends a part with the highest number of each known limit, and aborts the upload. It
// returns Amazon's limit if the test fails.
func probeMaxParts(ctx context.Context, b *blob.Bucket, begin *s3.CreateMultipartUploadInput) int64 {
	var client *s3.Client
	if !b.As(&client) {
		return s3MaxParts
	}
	begun, err := client.CreateMultipartUpload(ctx, begin)
	if err != nil {
		return s3MaxParts
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), object.UploadAbortTimeout)
		defer cancel()
		// If this fails, a later sweep aborts the upload.
		_, _ = client.AbortMultipartUpload(ctx,
			&s3.AbortMultipartUploadInput{Bucket: begin.Bucket, Key: begin.Key, UploadId: begun.UploadId})
	}()
	for _, number := range []int32{s3MaxParts, object.LowestPartCountLimit} {
		_, err := client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: begin.Bucket, Key: begin.Key, UploadId: begun.UploadId,
			PartNumber: &number, Body: strings.NewReader("?"),
		})
		if err == nil {
			return int64(number)
		}
	}
	return s3MaxParts
}

// abortAbandonedUploads aborts the unfinished multipart uploads below prefix that isAbandoned selects, and returns
// their keys. The parts of such uploads take up space, but appear in no listing of objects.
func abortAbandonedUploads(
	ctx context.Context, b *blob.Bucket, bucket, prefix string, isAbandoned func(key string, begun time.Time) bool,
) ([]string, error) {
	var client *s3.Client
	if !b.As(&client) {
		return nil, nil
	}
	var aborted []string
	in := &s3.ListMultipartUploadsInput{Bucket: aws.String(bucket), Prefix: aws.String(prefix)}
	for pages := s3.NewListMultipartUploadsPaginator(client, in); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return aborted, err
		}
		for _, u := range page.Uploads {
			hasAllFields := u.Key != nil && u.UploadId != nil && u.Initiated != nil
			if !hasAllFields || !isAbandoned(*u.Key, *u.Initiated) {
				continue
			}
			_, err := client.AbortMultipartUpload(ctx,
				&s3.AbortMultipartUploadInput{Bucket: aws.String(bucket), Key: u.Key, UploadId: u.UploadId})
			if err != nil {
				return aborted, err
			}
			aborted = append(aborted, *u.Key)
		}
	}
	return aborted, nil
}

// wasRangeRequestIgnored reports whether the server, or a proxy in front of it, ignored a range request and is sending the
// object from its start.
func wasRangeRequestIgnored(in *blob.Reader) bool {
	var answer s3.GetObjectOutput
	return in.As(&answer) && aws.ToString(answer.ContentRange) == ""
}
