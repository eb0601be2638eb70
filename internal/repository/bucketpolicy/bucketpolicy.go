package bucketpolicy

import (
	"encoding/json"
	"fmt"
)

// OldVersionRetentionDays is the number of days for which this package's lifecycle rule keeps the old version of a
// deleted or overwritten object.
const OldVersionRetentionDays = 30

type statement struct {
	Effect           string
	Principal        map[string][]string `json:",omitempty"`
	Action, Resource []string
}

// VersionProtectingPolicyJSON returns the JSON of an S3 policy that lets requeen's access key store and delete backups,
// but not destroy their old versions. prefix must be empty or end with a slash. With a principal the result is a bucket
// policy, and without one a user policy.
//
// readers are further principals that may read the objects. Ceph needs that, because its objects belong to the
// uploader's account and not to the bucket's owner.
func VersionProtectingPolicyJSON(bucket, prefix, principal string, readers ...string) string {
	var who map[string][]string
	if principal != "" {
		who = map[string][]string{"AWS": {principal}}
	}
	arn := "arn:aws:s3:::" + bucket
	statements := []statement{
		{"Allow", who, []string{
			"s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads", "s3:GetBucketLocation",
			"s3:GetBucketVersioning", "s3:GetLifecycleConfiguration",
		}, []string{arn}},
		{"Allow", who, []string{
			"s3:GetObject", "s3:GetObjectVersion", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload",
			"s3:ListMultipartUploadParts",
		}, []string{arn + "/" + prefix + "*"}},
		// In MinIO, the permission to delete objects includes their versions, unless that is explicitly denied.
		{"Deny", who, []string{"s3:DeleteObjectVersion", "s3:BypassGovernanceRetention"}, []string{arn + "/*"}},
		{"Deny", who, []string{
			"s3:PutBucketVersioning", "s3:PutLifecycleConfiguration", "s3:PutBucketObjectLockConfiguration",
			"s3:PutBucketPolicy", "s3:DeleteBucketPolicy", "s3:DeleteBucket",
		}, []string{arn}},
	}
	if len(readers) > 0 {
		statements = append(statements, statement{
			"Allow", map[string][]string{"AWS": readers},
			[]string{"s3:GetObject", "s3:GetObjectVersion"}, []string{arn + "/" + prefix + "*"},
		})
	}
	text, _ := json.MarshalIndent(struct { // strings always encode
		Version   string
		Statement []statement
	}{"2012-10-17", statements}, "", "  ")
	return string(text) + "\n"
}

// LifecycleRuleJSON returns the JSON of an S3 lifecycle rule that eventually deletes old object versions, their delete
// markers and unfinished uploads below prefix.
func LifecycleRuleJSON(prefix string) string {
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
`, quoted, OldVersionRetentionDays)
}
