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
	// linkLife is how long a link may be used to begin a download. A host does so at once.
	linkLife = 5 * time.Minute
	// smallestLinked is the size from which a part of a pack is worth a further request.
	smallestLinked = 64 << 10
)

// sendLink answers a request for a part of a pack with a signed link, and reports whether it did. The link allows nothing
// but to read that pack, which the host may read anyway.
func (s *server) sendLink(w http.ResponseWriter, r *http.Request, dir, id string, length int64) bool {
	signer, canSign := store.As[store.Signer](s.Store)
	isWanted := r.Header.Get(packs.LinkHeader) != "" && r.Method == http.MethodGet && dir == dataDir && length >= smallestLinked
	if !canSign || !isWanted || !s.access.MayUseLinks {
		return false
	}
	link, err := signer.SignedLink(r.Context(), s.key(dir, id), linkLife)
	if err != nil {
		return false
	}
	s.mu.Lock()
	s.added.HasLinks = true
	s.mu.Unlock()
	w.Header().Set("Location", link)
	w.WriteHeader(http.StatusTemporaryRedirect)
	return true
}

// countFetched counts the bytes that a host reports to have fetched by links.
func (s *server) countFetched(r *http.Request) {
	if bytes, err := strconv.ParseInt(r.URL.Query().Get("bytes"), 10, 64); err == nil && bytes > 0 {
		s.count(bytes)
	}
}

// sendAuthorities sends the certificates that a host needs to trust the links. Their file may also hold private keys,
// which stay here.
func (s *server) sendAuthorities(w http.ResponseWriter, r *http.Request) {
	signer, canSign := store.As[store.Signer](s.Store)
	if !canSign {
		return
	}
	bundle, _ := signer.LinkAuthorities(r.Context()) // without them a link fails, and requeen sends the data
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			_ = pem.Encode(w, block) // the host notices a broken connection
		}
	}
}
