package object

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestContract(t *testing.T) {
	for _, prefix := range []string{"", "some/place/"} {
		storetest.Run(t, func(*testing.T) store.Store { return newMemoryStore(prefix) })
	}
}

// A service's words may hold an address with a key in it.
func TestForeignWordsHoldNoKey(t *testing.T) {
	s := newMemoryStore("").Service
	err := s.Explain(errors.New("Get \"https://acct.blob.core.windows.net/c?sig=hush&se=2\": broken\n\n" + strings.Repeat("x", 1000)))
	if text := err.Error(); strings.Contains(text, "hush") || strings.Contains(text, "\n") || len(text) > 400 {
		t.Error(text)
	}
}

// What a policy keeps is told by the words of the services, and not by how a bucket is called.
func TestWordsOfRetention(t *testing.T) {
	for text, want := range map[string]bool{
		"Access Denied because object protected by object lock.":                                                                                                                     true,
		"Object is WORM protected and cannot be overwritten":                                                                                                                         true,
		"Object 'backups/prod/x' is subject to bucket's retention policy and cannot be deleted.":                                                                                     true,
		"Object 'a/b' is under active Temporary hold and cannot be deleted until the hold is removed.":                                                                               true,
		"User: arn:aws:iam::1:user/x is not authorized to perform: s3:PutObject on resource: \"arn:aws:s3:::acme-worm-retention/prod/x\" because no identity-based policy allows it": false,
		"x@y.iam.gserviceaccount.com does not have storage.objects.delete access to immutable-backups/prod/x.":                                                                       false,
		"Access Denied": false,
	} {
		if have := (Answer{Status: 403, Code: "AccessDenied", Message: text}).keeps(); have != want {
			t.Errorf("%v: %s", have, text)
		}
	}
	if !(Answer{Status: 409, Code: "BlobImmutableDueToPolicy"}).keeps() {
		t.Error("Azure's code")
	}
}
