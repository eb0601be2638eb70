package bucketpolicy

import (
	"encoding/json"
	"fmt"
)

// Days is how long Expiry keeps a version after it was deleted or overwritten.
const Days = 30

type statement struct {
	Effect           string
	Principal        map[string][]string `json:",omitempty"`
	Action, Resource []string
}

// Policy returns the rights of the server's key. prefix is empty or ends with a slash.
// With a principal the result is a bucket's policy, and without one a user's. The readers may read
// the objects: at Ceph these belong to the uploader's account, and not to the bucket's.
func Policy(bucket, prefix, principal string, readers ...string) string {
	var who map[string][]string
	if principal != "" {
		who = map[string][]string{"AWS": {principal}}
	}
	arn := "arn:aws:s3:::" + bucket
	statements := []statement{
		{"Allow", who, []string{"s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads", "s3:GetBucketLocation",
			"s3:GetBucketVersioning", "s3:GetLifecycleConfiguration"}, []string{arn}},
		{"Allow", who, []string{"s3:GetObject", "s3:GetObjectVersion", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload",
			"s3:ListMultipartUploadParts"}, []string{arn + "/" + prefix + "*"}},
		// At MinIO the right to delete objects includes their versions, unless that is denied.
		{"Deny", who, []string{"s3:DeleteObjectVersion", "s3:BypassGovernanceRetention"}, []string{arn + "/*"}},
		{"Deny", who, []string{"s3:PutBucketVersioning", "s3:PutLifecycleConfiguration", "s3:PutBucketObjectLockConfiguration",
			"s3:PutBucketPolicy", "s3:DeleteBucketPolicy", "s3:DeleteBucket"}, []string{arn}},
	}
	if len(readers) > 0 {
		statements = append(statements, statement{"Allow", map[string][]string{"AWS": readers}, []string{"s3:GetObject", "s3:GetObjectVersion"}, []string{arn + "/" + prefix + "*"}})
	}
	text, _ := json.MarshalIndent(struct { // strings always encode
		Version   string
		Statement []statement
	}{"2012-10-17", statements}, "", "  ")
	return string(text) + "\n"
}

// Expiry returns the lifecycle rule for old versions, their delete markers and unfinished uploads below a prefix.
func Expiry(prefix string) string {
	quoted, _ := json.Marshal(prefix) // strings always encode
	return fmt.Sprintf(`{
  "Rules": [{
    "ID": "requeen",
    "Status": "Enabled",
    "Filter": {"Prefix": %s},
    "NoncurrentVersionExpiration": {"NoncurrentDays": %d},
    "Expiration": {"ExpiredObjectDeleteMarker": true},
    "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7}
  }]
}
`, quoted, Days)
}
