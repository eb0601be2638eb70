package repourl

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Bucket is a kind of object storage.
type Bucket struct {
	Scheme     string
	Parameters []Parameter
}

// Parameter is one that a repository's URL may carry. That there is no other is what keeps
// keys out of a file that lies in git.
type Parameter struct {
	Name   string
	Doc    string   // what the reference says of it
	Values []string // what it may be; nil = any text
}

// YesOrNo are the values of a parameter that turns something on or off.
var YesOrNo = []string{"true", "false"}

var partSize = Parameter{"part_size", "the minimum size of an upload's parts in MiB, from 5 to 4000; default: based on the archive's expected size", nil}

// Buckets are the object storages that there are.
var Buckets = []Bucket{
	{"s3", []Parameter{
		{"region", "the bucket's region; default: `AWS_REGION`, the profile's region, or `us-east-1` with an endpoint", nil},
		{"endpoint", "the address of an S3 server other than Amazon's, such as `https://s3.example.com:9000`", nil},
		{"use_path_style", "put the bucket's name in the path instead of the hostname; default: true with an endpoint, else false", YesOrNo},
		{"profile", "the profile in the AWS configuration files", nil},
		{"role", "the ARN of a role to assume", nil},
		{"accelerate", "transfer acceleration", YesOrNo},
		{"dualstack", "dual-stack (IPv4 and IPv6) endpoints", YesOrNo},
		{"fips", "FIPS endpoints", YesOrNo},
		{"ssetype", "server-side encryption, in addition to requeen's own", []string{"AES256", "aws:kms", "aws:kms:dsse"}},
		{"kmskeyid", "the ID of the KMS key for server-side encryption", nil},
		{"request_checksum_calculation", "checksums of requests; default: when_required with an endpoint, else when_supported", []string{"when_supported", "when_required"}},
		{"response_checksum_validation", "checksums of responses; default: as above", []string{"when_supported", "when_required"}},
		partSize,
	}},
	{"gs", nil},
	{"azblob", []Parameter{{"storage_account", "the storage account; default: `AZURE_STORAGE_ACCOUNT`", nil}, partSize}},
}

func parameterProblems(u *url.URL, known []Parameter) []Problem {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return []Problem{badParameter("The parameters can't be read", "Write them as ?name=value&name=value.")}
	}
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(query)) {
		i := slices.IndexFunc(known, func(p Parameter) bool { return p.Name == name })
		switch {
		case i >= 0:
			if text, remedy := known[i].judge(query[name]); text != "" {
				list = append(list, badParameter(name+" "+text, remedy))
			}
		case secretName.MatchString(name):
			list = append(list, badParameter(fmt.Sprintf("%q could hold a key, and keys don't belong in a URL", name), secretRemedy))
		case name == "prefix":
			list = append(list, badParameter("A prefix is written as the URL's path", fmt.Sprintf("Write %s://%s/ and the prefix.", u.Scheme, u.Host)))
		case len(known) == 0:
			list = append(list, badParameter(fmt.Sprintf("%q is not known: %s:// takes no parameters", name, u.Scheme), "Leave it out."))
		default:
			list = append(list, badParameter(fmt.Sprintf("%q is not known", name), "The known parameters are "+names(known)+"."))
		}
	}
	return list
}

// badParameter is always secret: a value may be a key, whatever its name.
func badParameter(text, remedy string) Problem {
	return Problem{Summary: notParameter, Text: text, Remedy: remedy, Secret: true}
}

// judge says what is wrong with a parameter's values, and what to write; empty where nothing is.
func (p Parameter) judge(values []string) (text, remedy string) {
	value := values[0]
	switch {
	case len(values) > 1:
		return "is given more than once", "Keep one of them."
	case value == "":
	case strings.TrimSpace(value) != value:
		return "has a space before or after its value", "Remove the space."
	case p.Name == "region" && strings.ContainsAny(value, " \t"):
		return "contains a space", "Write it as eu-west-1."
	case p.Values != nil && !slices.Contains(p.Values, value):
		return "has an unknown value", "Write " + strings.Join(p.Values, " or ") + "."
	case p.Name == "role" && !strings.HasPrefix(value, "arn:"):
		return "is not an ARN", "Write it as arn:aws:iam::123456789012:role/name."
	case p.Name == partSize.Name && !isPartSize(value):
		return "is not a number of MiB from 5 to 4000", "Write it as part_size=64."
	case p.Name == "endpoint" && !isServer(value):
		return "must be only a server's address", "Write it as endpoint=https://s3.example.com:9000."
	}
	return "", ""
}

func isPartSize(value string) bool {
	mebibytes, err := strconv.Atoi(value)
	return err == nil && mebibytes >= 5 && mebibytes <= 4000
}

func isServer(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil && u.RawQuery == "" && u.Fragment == ""
}

func names(list []Parameter) string {
	words := lists.Map(list, func(p Parameter) string { return p.Name })
	return strings.Join(words, ", ")
}
