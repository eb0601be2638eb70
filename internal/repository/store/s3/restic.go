package s3

import (
	"context"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/requeen/requeen/internal/repository/store"
)

// resticEnvironment returns the environment variables with which restic uses dir in a bucket as its repository. The
// credentials of a profile or a role are resolved to access keys on this machine.
func resticEnvironment(ctx context.Context, o s3.Options, bucket, dir string) (map[string]string, error) {
	if o.EndpointOptions.UseFIPSEndpoint == aws.FIPSEndpointStateEnabled {
		return nil, store.DirectWriteUnsupportedError("restic would not use the FIPS endpoint")
	}
	endpoint := strings.TrimSuffix(aws.ToString(o.BaseEndpoint), "/")
	if endpoint == "" {
		endpoint = "https://s3." + o.Region + ".amazonaws.com"
		if strings.HasPrefix(o.Region, "cn-") {
			endpoint += ".cn"
		}
	}
	server, err := url.Parse(endpoint)
	if err != nil || server.Path != "" {
		return nil, store.DirectWriteUnsupportedError("restic does not support an endpoint with a path")
	}
	credentials, err := o.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, err
	}
	lookup := "auto"
	if o.UsePathStyle {
		lookup = "path"
	} else if o.BaseEndpoint != nil {
		lookup = "dns"
	}
	server.Path = "/" + bucket + "/" + dir
	return map[string]string{
		store.ResticRepositoryEnv: "s3:" + server.String(),
		store.ResticOptionEnv:     "s3.bucket-lookup=" + lookup,
		"AWS_DEFAULT_REGION":      o.Region,
		"AWS_ACCESS_KEY_ID":       credentials.AccessKeyID,
		"AWS_SECRET_ACCESS_KEY":   credentials.SecretAccessKey,
		"AWS_SESSION_TOKEN":       credentials.SessionToken,
	}, nil
}
