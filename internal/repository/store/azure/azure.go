// Package azure keeps a repository in a container of Azure Blob Storage.
package azure

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
)

const azureLogin = "AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, or az login, or the machine's managed identity"

const azureMaxBlocks = 50_000

// Open returns the store of an azblob:// URL.
func Open(o store.Options) store.Store {
	p := object.ParseLocation(o)
	s := object.Service{Bucket: "container " + p.Name, Login: azureLogin, Answered: azureAnswer, IsOutOfParts: azureOutOfParts}
	dial := func(context.Context) (*blob.Bucket, error) {
		client, err := azureClient(p)
		if err != nil {
			return nil, err
		}
		return blob.NewBucket(&azureBucket{DriverBase: object.DriverBase{ParseResponse: azureAnswer}, client: client}), nil
	}
	patient := func(ctx context.Context) context.Context {
		return policy.WithRetryOptions(ctx, policy.RetryOptions{MaxRetries: object.MaxPartUploadAttempts - 1, RetryDelay: object.Pause, MaxRetryDelay: 15 * object.Pause})
	}
	maxParts := func(context.Context, *blob.Bucket, string) int64 { return azureMaxBlocks }
	restic := func(_ context.Context, dir string) (map[string]string, error) { return resticEnvironment(p, dir) }
	return &object.Store{Service: s, BucketLocation: p, MaxUploadParts: maxParts, OpenBucket: dial, WithUploadRetries: patient, ResticEnvironment: restic}
}

// azureConnection is a connection string, as Azure shows it.
func azureConnection() string {
	return cmp.Or(os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), os.Getenv("AZURE_STORAGEBLOB_CONNECTIONSTRING"))
}

// inConnection is a value of it.
func inConnection(name string) string {
	for part := range strings.SplitSeq(azureConnection(), ";") {
		if value, ok := strings.CutPrefix(part, name+"="); ok {
			return value
		}
	}
	return ""
}

// azureAddress is where a container is. It takes the server's address from the environment only: a
// URL that could name another server could have a token sent there.
func azureAddress(account, container string) (string, error) {
	domain := cmp.Or(os.Getenv("AZURE_STORAGE_DOMAIN"), "blob.core.windows.net")
	u := url.URL{Scheme: cmp.Or(os.Getenv("AZURE_STORAGE_PROTOCOL"), inConnection("DefaultEndpointsProtocol"), "https"), RawQuery: strings.TrimPrefix(os.Getenv("AZURE_STORAGE_SAS_TOKEN"), "?")}
	if u.Scheme != "https" && u.Scheme != "http" {
		return "", repoerr.Plain("AZURE_STORAGE_PROTOCOL is neither https nor http", "leave it out", nil)
	}
	switch {
	case strings.HasPrefix(domain, "127.0.0.1") || strings.HasPrefix(domain, "localhost") || isSet("AZURE_STORAGE_IS_LOCAL_EMULATOR"):
		u.Host, u.Path = domain, account
	case isSet("AZURE_STORAGE_IS_CDN"):
		u.Host = domain
	default:
		u.Host = account + "." + domain
	}
	return u.JoinPath(container).String(), nil
}

func isSet(variable string) bool {
	yes, err := strconv.ParseBool(os.Getenv(variable))
	return yes && err == nil
}

func azureClient(p object.BucketLocation) (*container.Client, error) {
	client := azcore.ClientOptions{Transport: &http.Client{Transport: object.NewTransport()}}
	options := &container.ClientOptions{ClientOptions: client}
	key, signature := os.Getenv("AZURE_STORAGE_KEY"), os.Getenv("AZURE_STORAGE_SAS_TOKEN")
	if key == "" && signature == "" && azureConnection() != "" { // it has the address, with or without an account's name
		made, err := container.NewClientFromConnectionString(azureConnection(), p.Name, options)
		if err != nil {
			return nil, repoerr.Plain("the connection string can't be read", "set AZURE_STORAGE_CONNECTION_STRING as Azure shows it", nil)
		}
		return made, nil
	}
	account := cmp.Or(p.UnconsumedQuery.Get("storage_account"), os.Getenv("AZURE_STORAGE_ACCOUNT"), inConnection("AccountName"))
	if account == "" {
		return nil, repoerr.Plain("the storage account is not known", "write it into the repository's url, ?storage_account=…, or set AZURE_STORAGE_ACCOUNT", nil)
	}
	address, err := azureAddress(account, p.Name)
	if err != nil {
		return nil, err
	}
	switch {
	case key != "":
		shared, err := azblob.NewSharedKeyCredential(account, key)
		if err != nil {
			return nil, repoerr.Plain("the storage account's key can't be read", "set AZURE_STORAGE_KEY as Azure shows it", nil)
		}
		return container.NewClientWithSharedKeyCredential(address, shared, options)
	case signature != "":
		return container.NewClientWithNoCredential(address, options)
	}
	found, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{ClientOptions: client})
	if err != nil {
		return nil, repoerr.Plain("no credentials were found", "set them: "+azureLogin, nil)
	}
	return container.NewClient(address, found, options)
}

func azureAnswer(err error) (object.Answer, bool) {
	var said *azcore.ResponseError
	if !errors.As(err, &said) {
		return object.Answer{}, false
	}
	a := object.Answer{Status: said.StatusCode, Code: said.ErrorCode}
	if said.RawResponse != nil {
		var body struct{ Message string }
		text, _ := runtime.Payload(said.RawResponse) // without a body the code has to do
		_ = xml.Unmarshal(text, &body)
		a.Message, _, _ = strings.Cut(body.Message, "\nRequestId:")
		a.Request = said.RawResponse.Request
	}
	return a, true
}

func azureOutOfParts(err error) bool {
	a, _ := azureAnswer(err)
	return a.Code == "BlockCountExceedsLimit" || a.Code == "BlockListTooLong"
}
