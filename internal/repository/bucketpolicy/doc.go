// Package bucketpolicy writes the policy and the expiry rule that keep deleted backups in an S3 bucket.
// It must not contact a bucket: the key that applies them never reaches requeen.
package bucketpolicy
