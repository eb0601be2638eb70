package restic

import (
	"encoding/pem"
	"net/http"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

const (
	// presignedURLLifetime is how long a presigned URL is valid for starting a download. It is short, because a host
	// starts at once.
	presignedURLLifetime = 5 * time.Minute
	// minRedirectBytes is the size of the smallest range of a pack for which a redirect to the storage is worth the
	// extra request.
	minRedirectBytes = 64 << 10
)

// redirectToPresignedURL redirects a request for a range of a pack to a presigned URL of the storage, and reports
// whether it did. The URL only permits reading that pack, which the host may read anyway.
func (s *server) redirectToPresignedURL(w http.ResponseWriter, r *http.Request, dir, id string, length int64) bool {
	signer, canSign := store.As[store.URLSigner](s.Store)
	if !canSign || !s.access.MayUsePresignedURLs {
		return false
	}
	acceptsLink := r.Header.Get(packs.RequestSignedURLHeader) != ""
	isPackDownload := r.Method == http.MethodGet && dir == dataDir
	if !acceptsLink || !isPackDownload || length < minRedirectBytes {
		return false
	}
	link, err := signer.SignedLink(r.Context(), s.fileKey(dir, id), presignedURLLifetime)
	if err != nil {
		return false
	}
	s.mu.Lock()
	s.added.UsedPresignedURLs = true
	s.mu.Unlock()
	w.Header().Set("Location", link)
	w.WriteHeader(http.StatusTemporaryRedirect)
	return true
}

// countDirectDownloadBytes adds to the progress the bytes that a host reports having downloaded through presigned URLs.
func (s *server) countDirectDownloadBytes(r *http.Request) {
	if bytes, err := strconv.ParseInt(r.URL.Query().Get("bytes"), 10, 64); err == nil && bytes > 0 {
		s.addBytesRead(bytes)
	}
}

// sendCACertificates sends the CA certificates that a host needs to trust the storage's presigned URLs. The CA bundle
// may also contain private keys, which are never sent.
func (s *server) sendCACertificates(w http.ResponseWriter, r *http.Request) {
	signer, canSign := store.As[store.URLSigner](s.Store)
	if !canSign {
		return
	}
	bundle, _ := signer.TrustedCAs(r.Context()) // without them the host's download fails, and requeen sends the data
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			_ = pem.Encode(w, block) // the host notices a broken connection
		}
	}
}
