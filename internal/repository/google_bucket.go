package repository

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// googleBucket speaks the JSON interface of Google Cloud Storage, as far as a store needs it.
// Google's own library brings a service mesh along, which would be half of the program.
type googleBucket struct {
	driver.Bucket // of what a store never asks for there is nothing
	server        string
	name          string
	client        *http.Client
}

// googleTries is how often a request is sent that is no upload.
const googleTries = 3

func (b *googleBucket) objects() string {
	return b.server + "/storage/v1/b/" + url.PathEscape(b.name) + "/o"
}

func (b *googleBucket) object(key string) string {
	return b.objects() + "/" + url.PathEscape(storedKey(key))
}

// googleRefusal is an answer that is none of the expected ones.
type googleRefusal struct{ answer }

func (e *googleRefusal) Error() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s %s", e.status, e.code, e.message))
}

func newGoogleRefusal(r *http.Response) error {
	defer r.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(r.Body, 64<<10))
	var said struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	refusal := &googleRefusal{answer{status: r.StatusCode}}
	if json.Unmarshal(text, &said) != nil {
		refusal.message = string(text)
		return refusal
	}
	refusal.message = said.Error.Message
	if len(said.Error.Errors) > 0 {
		refusal.code = said.Error.Errors[0].Reason
	}
	return refusal
}

// ask sends a request until it is answered, and gives an answer of one of the kinds that are
// expected.
func (b *googleBucket) ask(ctx context.Context, tries int, method, address string, header map[string]string, body []byte, expected ...int) (*http.Response, error) {
	for try := 1; ; try++ {
		r, err := b.askOnce(ctx, method, address, header, body, expected...)
		if err == nil || try == tries || !passing(err) {
			return r, err
		}
		if err := sleep(ctx, pauseBefore(try)); err != nil {
			return nil, err
		}
	}
}

func (b *googleBucket) askOnce(ctx context.Context, method, address string, header map[string]string, body []byte, expected ...int) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for name, value := range header {
		q.Header.Set(name, value)
	}
	r, err := b.client.Do(q)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(expected, r.StatusCode) {
		return nil, newGoogleRefusal(r)
	}
	return r, nil
}

// passing tells of an error that may be gone when the request is sent again.
func passing(err error) bool {
	var said *googleRefusal
	if errors.As(err, &said) {
		return said.status == http.StatusRequestTimeout || said.status == http.StatusTooManyRequests || said.status >= http.StatusInternalServerError
	}
	var silent *url.Error
	return errors.As(err, &silent) && !errors.Is(err, context.Canceled) && !certificate(err)
}

// ErrorCode is how the blob library knows what an error is.
func (b *googleBucket) ErrorCode(err error) gcerrors.ErrorCode {
	var said *googleRefusal
	if errors.As(err, &said) {
		switch said.status {
		case http.StatusNotFound:
			return gcerrors.NotFound
		case http.StatusPreconditionFailed:
			return gcerrors.FailedPrecondition
		}
	}
	return gcerrors.Unknown
}

// googleObject is an entry of a listing.
type googleObject struct {
	Name                    string
	Size                    string
	Updated                 time.Time
	RetentionExpirationTime time.Time // by the bucket's policy
	Retention               struct{ RetainUntilTime time.Time }
}

// kept is until when nobody can remove it.
func (o googleObject) kept() time.Time {
	if own := o.Retention.RetainUntilTime; own.After(o.RetentionExpirationTime) {
		return own.UTC()
	}
	return o.RetentionExpirationTime.UTC()
}

// ListPaged gives a page of a listing.
func (b *googleBucket) ListPaged(ctx context.Context, o *driver.ListOptions) (*driver.ListPage, error) {
	query := url.Values{"prefix": {storedKey(o.Prefix)}, "delimiter": {o.Delimiter}, "pageToken": {string(o.PageToken)}}
	r, err := b.ask(ctx, googleTries, http.MethodGet, b.objects()+"?"+query.Encode(), nil, nil, http.StatusOK)
	if err != nil {
		return nil, noGoogleBucket(err)
	}
	defer r.Body.Close()
	var listing struct {
		Kind          string
		NextPageToken string
		Prefixes      []string
		Items         []googleObject
	}
	if err := json.NewDecoder(r.Body).Decode(&listing); err != nil || listing.Kind != "storage#objects" {
		return nil, errors.Join(errNoGoogleListing, err, ctx.Err())
	}
	page := &driver.ListPage{NextPageToken: []byte(listing.NextPageToken)}
	for _, prefix := range listing.Prefixes {
		page.Objects = append(page.Objects, &driver.ListObject{Key: plainKey(prefix), IsDir: true})
	}
	for _, item := range listing.Items {
		size, err := strconv.ParseInt(item.Size, 10, 64)
		if err != nil {
			return nil, errors.Join(errNoGoogleListing, err)
		}
		page.Objects = append(page.Objects, &driver.ListObject{Key: plainKey(item.Name), Size: size, ModTime: item.Updated, AsFunc: func(as any) bool {
			object, ok := as.(*googleObject)
			if ok {
				*object = item
			}
			return ok
		}})
	}
	return page, nil
}

// errNoGoogleListing keeps a portal's page from being taken for a bucket without objects
// (safety rule 4).
var errNoGoogleListing = repoerr.Plain("the server's answer is no listing", "look whether this machine reaches Google Cloud Storage, and no proxy or portal in between", nil)

// noGoogleBucket makes plain what is not there where no object was asked for.
func noGoogleBucket(err error) error {
	var said *googleRefusal
	if errors.As(err, &said) && said.status == http.StatusNotFound {
		said.code = "NoSuchBucket"
	}
	return err
}

// Delete removes an object.
func (b *googleBucket) Delete(ctx context.Context, key string, _ *driver.DeleteOptions) error {
	r, err := b.ask(ctx, googleTries, http.MethodDelete, b.object(key), nil, nil, http.StatusNoContent, http.StatusOK)
	if err != nil {
		return err
	}
	return r.Body.Close()
}

// NewRangeReader reads an object from offset on, to its end.
func (b *googleBucket) NewRangeReader(ctx context.Context, key string, offset, _ int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	header := map[string]string{"Accept-Encoding": "identity"} // what is compressed on the way has no size
	if offset > 0 {
		header["Range"] = fmt.Sprintf("bytes=%d-", offset)
	}
	r, err := b.ask(ctx, googleTries, http.MethodGet, b.object(key)+"?alt=media", header, nil, http.StatusOK, http.StatusPartialContent)
	if err != nil {
		return nil, err
	}
	about := driver.ReaderAttributes{Size: r.ContentLength}
	if offset > 0 {
		from, size, ok := strings.Cut(r.Header.Get("Content-Range"), "/")
		if about.Size, err = strconv.ParseInt(size, 10, 64); !ok || err != nil || !strings.HasPrefix(from, fmt.Sprintf("bytes %d-", offset)) {
			r.Body.Close()
			return nil, errors.New("the server does not give the part of an object that it was asked for")
		}
	}
	// Each object has a generation of its own, also where two are made within a second.
	if generation, err := strconv.ParseInt(r.Header.Get("X-Goog-Generation"), 10, 64); err == nil {
		about.ModTime = time.UnixMicro(generation)
	}
	return &bucketReader{r.Body, about}, nil
}

// As has nothing to give.
func (b *googleBucket) As(any) bool { return false }

// ErrorAs has nothing to give: errors.As finds what is in an error.
func (b *googleBucket) ErrorAs(error, any) bool { return false }

// Close lets go of idle connections.
func (b *googleBucket) Close() error {
	b.client.CloseIdleConnections()
	return nil
}
