package gcs

import (
	"bufio"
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

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/wait"
)

// googleBucket speaks the JSON interface of Google Cloud Storage, as far as a store needs it.
// Google's own library brings a service mesh along, which would be half of the program.
type googleBucket struct {
	object.DriverBase
	server string
	name   string
	client *http.Client
}

// googleTries is how often a request is sent that is no upload.
const googleTries = 3

func (b *googleBucket) objects() string {
	return b.server + "/storage/v1/b/" + url.PathEscape(b.name) + "/o"
}

func (b *googleBucket) object(key string) string {
	return b.objects() + "/" + url.PathEscape(object.EscapeParentDirs(key))
}

// googleRefusal is an answer that is none of the expected ones.
type googleRefusal struct{ object.Answer }

func (e *googleRefusal) Error() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s %s", e.Status, e.Code, e.Message))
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
	refusal := &googleRefusal{object.Answer{Status: r.StatusCode, Request: r.Request}}
	if json.Unmarshal(text, &said) != nil {
		refusal.Message = string(text)
		return refusal
	}
	refusal.Message = said.Error.Message
	if len(said.Error.Errors) > 0 {
		refusal.Code = said.Error.Errors[0].Reason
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
		if err := wait.Sleep(ctx, object.PauseBefore(try)); err != nil {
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
		return said.Status == http.StatusRequestTimeout || said.Status == http.StatusTooManyRequests || said.Status >= http.StatusInternalServerError
	}
	var silent *url.Error
	return errors.As(err, &silent) && !errors.Is(err, context.Canceled) && !object.IsCertificateError(err)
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
	query := url.Values{"prefix": {object.EscapeParentDirs(o.Prefix)}, "delimiter": {o.Delimiter}, "pageToken": {string(o.PageToken)}}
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
		page.Objects = append(page.Objects, &driver.ListObject{Key: object.UnescapeParentDirs(prefix), IsDir: true})
	}
	for _, item := range listing.Items {
		size, err := strconv.ParseInt(item.Size, 10, 64)
		if err != nil {
			return nil, errors.Join(errNoGoogleListing, err)
		}
		page.Objects = append(page.Objects, &driver.ListObject{Key: object.UnescapeParentDirs(item.Name), Size: size, ModTime: item.Updated, AsFunc: func(as any) bool {
			kept, ok := as.(*time.Time)
			if ok {
				*kept = item.kept()
			}
			return ok
		}})
	}
	return page, nil
}

// errNoGoogleListing keeps a portal's page from being taken for a bucket without objects
// (safety rule 4).
var errNoGoogleListing = repoerr.Plain("the server's response is not an object listing",
	"check that this machine reaches Google Cloud Storage, and that no proxy or captive portal answers instead", nil)

// noGoogleBucket makes plain what is not there where no object was asked for.
func noGoogleBucket(err error) error {
	var said *googleRefusal
	if errors.As(err, &said) && said.Status == http.StatusNotFound {
		said.Code = "NoSuchBucket"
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

// NewRangeReader reads length bytes of an object from offset on, or to its end.
func (b *googleBucket) NewRangeReader(ctx context.Context, key string, offset, length int64, _ *driver.ReaderOptions) (driver.Reader, error) {
	header := map[string]string{"Accept-Encoding": "identity"} // what is compressed on the way has no size
	if length > 0 {
		header["Range"] = fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
	} else if offset > 0 {
		header["Range"] = fmt.Sprintf("bytes=%d-", offset)
	}
	r, err := b.ask(ctx, googleTries, http.MethodGet, b.object(key)+"?alt=media", header, nil, http.StatusOK, http.StatusPartialContent)
	if err != nil {
		return nil, err
	}
	about := driver.ReaderAttributes{Size: r.ContentLength}
	if offset > 0 || r.StatusCode == http.StatusPartialContent {
		from, size, ok := strings.Cut(r.Header.Get("Content-Range"), "/")
		if about.Size, err = strconv.ParseInt(size, 10, 64); !ok || err != nil || !strings.HasPrefix(from, fmt.Sprintf("bytes %d-", offset)) {
			r.Body.Close()
			return nil, errors.New("the server did not return the requested range of an object")
		}
	}
	// Each object has a generation of its own, also where two are made within a second.
	if generation, err := strconv.ParseInt(r.Header.Get("X-Goog-Generation"), 10, 64); err == nil {
		about.ModTime = time.UnixMicro(generation)
	}
	return &object.Reader{ReadCloser: r.Body, ObjectAttributes: about}, nil
}

// Close lets go of idle connections.
func (b *googleBucket) Close() error {
	b.client.CloseIdleConnections()
	return nil
}

// googleStep is what the size of every part but the last has to be a multiple of.
const googleStep = 256 << 10

// googleUpload makes an object of what it reads: a small one with one request, a larger one part by
// part. The last request makes the object, so that an upload that ends before it leaves none.
type googleUpload struct {
	ctx    context.Context
	bucket *googleBucket
	query  url.Values
	part   int // in bytes
}

// NewTypedWriter begins nothing yet.
func (b *googleBucket) NewTypedWriter(ctx context.Context, key, _ string, o *driver.WriterOptions) (driver.Writer, error) {
	query := url.Values{"name": {object.EscapeParentDirs(key)}}
	if o.IfNotExist {
		query.Set("ifGenerationMatch", "0")
	}
	u := &googleUpload{ctx: ctx, bucket: b, query: query, part: max(o.BufferSize/googleStep, 1) * googleStep}
	return &object.Upload{UploadStream: u.all}, nil
}

// all reads to the end, and no further ahead than a part.
func (u *googleUpload) all(r io.Reader) error {
	source, part := bufio.NewReader(r), make([]byte, u.part)
	session := ""
	for at := int64(0); ; {
		n, _ := io.ReadFull(source, part)
		_, err := source.Peek(1) // tells an end from a failure
		last := err == io.EOF
		switch {
		case err != nil && !last:
			return err
		case last && at == 0:
			return u.whole(part[:n])
		case at == 0:
			if session, err = u.begin(); err != nil {
				return err
			}
		}
		if err := u.send(session, part[:n], at, last); err != nil || last {
			return err
		}
		at += int64(n)
	}
}

func (u *googleUpload) address(kind string) string {
	u.query.Set("uploadType", kind)
	return u.bucket.server + "/upload/storage/v1/b/" + url.PathEscape(u.bucket.name) + "/o?" + u.query.Encode()
}

func (u *googleUpload) whole(content []byte) error {
	r, err := u.bucket.ask(u.ctx, object.MaxPartUploadAttempts, http.MethodPost, u.address("media"), map[string]string{"Content-Type": object.ContentType}, content, http.StatusOK)
	if err != nil {
		return noGoogleBucket(err)
	}
	return r.Body.Close()
}

// begin gives the address to which the parts are sent.
func (u *googleUpload) begin() (string, error) {
	r, err := u.bucket.ask(u.ctx, object.MaxPartUploadAttempts, http.MethodPost, u.address("resumable"), map[string]string{"X-Upload-Content-Type": object.ContentType}, nil, http.StatusOK)
	if err != nil {
		return "", noGoogleBucket(err)
	}
	defer r.Body.Close()
	session, err := r.Location()
	if err != nil {
		return "", fmt.Errorf("the server did not return an upload URL: %w", err)
	}
	return session.String(), nil
}

// send sends a part until the server has it all. It may take less than it was sent, and after a
// failure it is asked how much that was.
func (u *googleUpload) send(session string, part []byte, at int64, last bool) error {
	end, total := at+int64(len(part)), "*"
	if last {
		total = strconv.FormatInt(end, 10)
	}
	from, unsure := at, false
	for failed := 0; ; {
		span, body := fmt.Sprintf("%d-%d", from, end-1), part[from-at:]
		if unsure {
			span, body = "*", nil
		}
		held, whole, err := u.put(session, "bytes "+span+"/"+total, body)
		switch {
		case err == nil && whole && !last:
			return errors.New("the server ended an upload before its last part")
		case err == nil && (whole || held == end && !last):
			return nil
		case err == nil && (held < from || held > end):
			return fmt.Errorf("the server has %d bytes of an upload that was at %d", held, from)
		case err == nil && (held > from || unsure):
			if held > from {
				failed = 0
			}
			from, unsure = held, false
			continue
		case err == nil:
			err = errors.New("the server accepts no data for the upload")
		case !passing(err):
			return err
		}
		if failed++; failed == object.MaxPartUploadAttempts {
			return err
		}
		if err := wait.Sleep(u.ctx, object.PauseBefore(failed)); err != nil {
			return err
		}
		unsure = true
	}
}

// put gives how many bytes the server has of an upload, or that the object is whole.
func (u *googleUpload) put(session, span string, body []byte) (held int64, whole bool, err error) {
	r, err := u.bucket.askOnce(u.ctx, http.MethodPut, session, map[string]string{"Content-Range": span}, body,
		http.StatusOK, http.StatusCreated, http.StatusPermanentRedirect)
	if err != nil {
		return 0, false, err
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, 64<<10)) // the connection serves the next part too
	_ = r.Body.Close()
	if r.StatusCode != http.StatusPermanentRedirect {
		return 0, true, nil
	}
	_, end, ok := strings.Cut(r.Header.Get("Range"), "-")
	if !ok {
		return 0, false, nil
	}
	last, err := strconv.ParseInt(end, 10, 64)
	return last + 1, false, err
}
