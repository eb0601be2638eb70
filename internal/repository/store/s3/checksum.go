package s3

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/repository/store/object"
)

// putWithChecksums uploads content in a single request whose signature covers the given SHA-256, so that the SDK does
// not hash the content again.
func putWithChecksums(
	ctx context.Context, b *blob.Bucket, put s3.PutObjectInput, content []byte, sums object.Checksums,
) error {
	var client *s3.Client
	b.As(&client)
	put.Body, put.ContentType = bytes.NewReader(content), aws.String(object.ContentType)
	if client.Options().RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired {
		// Without this checksum the SDK would add a CRC, and would not sign the SHA-256.
		put.ChecksumSHA256 = aws.String(base64.StdEncoding.EncodeToString(sums.SHA256[:]))
	}
	if sums.MD5 != nil {
		put.ContentMD5 = aws.String(base64.StdEncoding.EncodeToString(sums.MD5[:]))
	}
	sign := middleware.InitializeMiddlewareFunc("requeen: known SHA-256", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		return next.HandleInitialize(v4.SetPayloadHash(ctx, hex.EncodeToString(sums.SHA256[:])), in)
	})
	_, err := client.PutObject(ctx, &put, func(o *s3.Options) {
		o.RetryMaxAttempts = 2 // R2 refuses a second write to the probe's key within one second
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(sign, middleware.Before)
		})
	})
	return err
}
