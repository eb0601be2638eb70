// Package bucketpolicy generates the access policy and the lifecycle rule with which an S3 bucket keeps deleted backups
// recoverable. It must not contact a bucket, because requeen never gets the administrator's key that applies them.
package bucketpolicy
