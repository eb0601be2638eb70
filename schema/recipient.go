package schema

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/recipients"
)

// recipientError is a light look at a recipient, so that a mistyped one is told
// with its place; internal/repository parses it in full.
func recipientError(s string) error {
	switch {
	case s == "":
		return errors.New("it is empty")
	case strings.ContainsAny(s, "\r\n"):
		return errors.New("it is more than one line")
	case strings.HasPrefix(s, "#"):
		return errors.New("it is a comment")
	case strings.Contains(recipients.KeyWithoutComment(s), "…"): // as the manual writes it
		return errors.New("the dots are a placeholder for the rest of the key")
	case strings.HasPrefix(s, "age1"):
		return ageError(s)
	case strings.HasPrefix(s, "ssh-"):
		return sshError(s)
	case strings.HasPrefix(strings.ToLower(s), "age1"):
		return errors.New("recipients are written in lower case")
	}
	return errors.New("only age1…, ssh-ed25519 and ssh-rsa are supported")
}

const bech32Charset = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"

// ageError checks a recipient of age's own, X25519 or post-quantum: charset, length and the bech32
// checksum.
func ageError(s string) error {
	prefix, length := "age", 62
	if strings.HasPrefix(s, "age1pq1") {
		prefix, length = "age1pq", 1959
	}
	data := s[len(prefix)+1:]
	if strings.ContainsAny(s, " \t") {
		return errors.New("there is extra text after the key")
	}
	if len(s) != length {
		return fmt.Errorf("it has %d characters instead of %d", len(s), length)
	}
	sum := uint32(1)
	step := func(v byte) {
		top := sum >> 25
		sum = (sum&0x1ffffff)<<5 ^ uint32(v)
		for i, g := range [...]uint32{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
			if top>>i&1 == 1 {
				sum ^= g
			}
		}
	}
	for i := range len(prefix) {
		step(prefix[i] >> 5)
	}
	step(0)
	for i := range len(prefix) {
		step(prefix[i] & 31)
	}
	for _, r := range data {
		i := strings.IndexRune(bech32Charset, r)
		if i < 0 {
			return fmt.Errorf("it contains the invalid character %q", r)
		}
		step(byte(i))
	}
	if sum != 1 {
		return errors.New("its checksum does not match, so it is mistyped or truncated")
	}
	return nil
}

func sshError(s string) error {
	fields := strings.Fields(s)
	kind := fields[0]
	if kind != "ssh-ed25519" && kind != "ssh-rsa" {
		return fmt.Errorf("keys of type %q can't be used for encryption", kind)
	}
	if len(fields) < 2 {
		return errors.New("the key is missing after its type")
	}
	blob, err := base64.StdEncoding.DecodeString(fields[1])
	if err != nil {
		return errors.New("its key is not base64, so it is mistyped or truncated")
	}
	if len(blob) < 4+len(kind) || binary.BigEndian.Uint32(blob) != uint32(len(kind)) || string(blob[4:4+len(kind)]) != kind {
		return errors.New("the key does not match its declared type")
	}
	if kind == "ssh-rsa" {
		return rsaError(blob[4+len(kind):])
	}
	if len(blob) != 4+len(kind)+4+32 {
		return errors.New("its key has the wrong length, so it is truncated")
	}
	if !onCurve(blob[len(blob)-32:]) {
		return errors.New("its key is invalid, so it is mistyped")
	}
	return nil
}

// rsaError checks what follows the type in an RSA key: the exponent and the modulus.
func rsaError(rest []byte) error {
	var number []byte
	for range 2 {
		if len(rest) < 4 || uint64(len(rest)-4) < uint64(binary.BigEndian.Uint32(rest)) {
			return errors.New("its key is truncated")
		}
		end := 4 + binary.BigEndian.Uint32(rest)
		number, rest = rest[4:end], rest[end:]
	}
	if bits := new(big.Int).SetBytes(number).BitLen(); bits < 2048 {
		return fmt.Errorf("it has %d bits, but at least 2048 are required", bits)
	}
	return nil
}

// onCurve tells whether an Ed25519 public key is a point of its curve: half of all numbers are not.
func onCurve(key []byte) bool {
	little := slices.Clone(key)
	slices.Reverse(little)
	little[0] &= 0x7f // the sign of x
	one := big.NewInt(1)
	p := new(big.Int).Sub(new(big.Int).Lsh(one, 255), big.NewInt(19))
	d := new(big.Int).ModInverse(big.NewInt(121666), p)
	d.Mul(d, big.NewInt(-121665))
	y := new(big.Int).SetBytes(little)
	y.Mul(y, y)
	above, below := new(big.Int).Sub(y, one), d.Mul(d, y)
	below.Add(below, one)
	return big.Jacobi(above.Mod(above.Mul(above, below), p), p) >= 0 // x² = above/below
}
