package repository

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

// Who has several identity files is told whose the one is that was tried, and whose is needed.
func TestWrongIdentityNamesPublicKeys(t *testing.T) {
	ctx := context.Background()
	_, wanted := keyPair(t)
	r, err := Open(ctx, Options{URL: "file://" + t.TempDir(), Cluster: "prod", Recipients: []string{wanted}})
	if err != nil {
		t.Fatal(err)
	}
	store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("content")})

	edKey, rsaKey := sshKeys(t)
	edFile, edLine := sshPair(t, edKey, "")
	rsaFile, rsaLine := sshPair(t, rsaKey, "")
	identity, ageLine, err := encryption.GenerateKeyPair()
	if err != nil {
		t.Fatal(err)
	}
	bare := filepath.Join(t.TempDir(), "bare")
	if err := os.WriteFile(bare, []byte(identity), 0o600); err != nil {
		t.Fatal(err)
	}
	for file, public := range map[string]string{bare: ageLine, edFile: recipients.KeyWithoutComment(edLine), rsaFile: recipients.KeyWithoutComment(rsaLine)} {
		r.identity = file
		_, err := r.OpenObject(ctx, testID, "swarm.tar")
		if !errors.Is(err, repoerr.ErrWrongIdentity) || !strings.Contains(err.Error(), "decrypts backups that are encrypted to "+public+". The backup is encrypted to "+wanted) {
			t.Errorf("%s: %v", public, err)
		}
		if err != nil && (strings.Contains(err.Error(), "SECRET") || strings.Contains(err.Error(), "PRIVATE")) {
			t.Error("a private key is in an error")
		}
	}
}
