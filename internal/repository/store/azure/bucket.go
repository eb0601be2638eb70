package azure

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob/driver"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/object"
)

// azureBucket is a container as a store needs it. The blob library's own bucket would bring all of
// Google's logins along.
type azureBucket struct {
	object.DriverBase
	client *container.Client
}

// ListPaged gives a page of a listing.
func (b *azureBucket) ListPaged(ctx context.Context, o *driver.ListOptions) (*driver.ListPage, error) {
	prefix, from := object.EscapeParentDirs(o.Prefix), string(o.PageToken)
	options := &container.ListBlobsHierarchyOptions{Prefix: &prefix}
	if from != "" {
		options.Marker = &from
	}
	r, err := b.client.NewListBlobsHierarchyPager(o.Delimiter, options).NextPage(ctx)
	if err != nil {
		return nil, err
	}
	page := &driver.ListPage{NextPageToken: []byte(given(r.NextMarker))}
	if r.Segment == nil {
		return nil, errNoAzureListing
	}
	for _, p := range r.Segment.BlobPrefixes {
		page.Objects = append(page.Objects, &driver.ListObject{Key: object.UnescapeParentDirs(given(p.Name)), IsDir: true})
	}
	for _, item := range r.Segment.BlobItems {
		if item.Properties == nil {
			return nil, errNoAzureListing
		}
		page.Objects = append(page.Objects, &driver.ListObject{Key: object.UnescapeParentDirs(given(item.Name)),
			Size: given(item.Properties.ContentLength), ModTime: given(item.Properties.LastModified)})
	}
	return page, nil
}

// errNoAzureListing keeps a portal's page from being taken for a container without objects
// (safety rule 4).
var errNoAzureListing = repoerr.Plain("the server's response is not an object listing",
	"check that this machine reaches Azure Blob Storage, and that no proxy or captive portal answers instead", nil)

// given is what a pointer leads to; nothing where the service left it out.
func given[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// Delete removes an object.
func (b *azureBucket) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	_, err := b.client.NewBlobClient(object.EscapeParentDirs(key)).Delete(ctx, nil)
	return err
}

// NewRangeReader reads length bytes of an object from offset on, or to its end.
func (b *azureBucket) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	r, err := b.client.NewBlobClient(object.EscapeParentDirs(key)).DownloadStream(ctx, &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset, Count: max(length, 0)}})
	if err != nil {
		return nil, err
	}
	about := driver.ReaderAttributes{Size: given(r.ContentLength), ModTime: given(r.LastModified)}
	if _, whole, ok := strings.Cut(given(r.ContentRange), "/"); ok {
		if about.Size, err = strconv.ParseInt(whole, 10, 64); err != nil {
			r.Body.Close()
			return nil, err
		}
	} else if offset > 0 {
		_ = r.Body.Close()
		return nil, errors.New("the server did not return the requested range of an object")
	}
	return &object.Reader{ReadCloser: r.Body, ObjectAttributes: about}, nil
}

// NewTypedWriter begins nothing yet.
func (b *azureBucket) NewTypedWriter(ctx context.Context, key, kind string, o *driver.WriterOptions) (driver.Writer, error) {
	options := &blockblob.UploadStreamOptions{BlockSize: int64(o.BufferSize), Concurrency: o.MaxConcurrency, HTTPHeaders: &blob.HTTPHeaders{BlobContentType: &kind}}
	if o.IfNotExist {
		no := azcore.ETagAny
		options.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: &no}}
	}
	return &object.Upload{UploadStream: func(source io.Reader) error {
		_, err := b.client.NewBlockBlobClient(object.EscapeParentDirs(key)).UploadStream(ctx, source, options)
		return err
	}}, nil
}
