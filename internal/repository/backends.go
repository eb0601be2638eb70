//go:build !hostprogram

package repository

import (
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/azure"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/gcs"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/repository/store/sftp"
)

// storeOpenersByScheme maps each URL scheme to the function that opens its storage backend. No other code in this
// package depends on a particular backend.
var storeOpenersByScheme = map[string]func(store.Options) store.Store{
	"file":   file.Open,
	"sftp":   sftp.Open,
	"s3":     s3.Open,
	"gs":     gcs.Open,
	"azblob": azure.Open,
}
