package repository

import "math/rand/v2"

// halfNoise compresses to about a half: runs of drawn bytes, each twice.
func halfNoise(seed uint64, n int) []byte {
	r := rand.NewChaCha8([32]byte{byte(seed)})
	out := make([]byte, n)
	for at := 0; at < n; at += 128 {
		_, _ = r.Read(out[at:min(at+64, n)])
		copy(out[min(at+64, n):], out[at:min(at+64, n)])
	}
	return out
}
