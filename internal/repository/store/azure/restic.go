package azure

import (
	"net/url"
	"os"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
)

// resticEnvironment returns the environment variables with which restic uses dir in an Azure container as its repository.
func resticEnvironment(p object.BucketLocation, dir string) (map[string]string, error) {
	key, signature := os.Getenv("AZURE_STORAGE_KEY"), os.Getenv("AZURE_STORAGE_SAS_TOKEN")
	if key+signature == "" {
		key, signature = inConnection("AccountKey"), inConnection("SharedAccessSignature")
	}
	if key+signature == "" {
		return nil, store.DirectWriteUnsupportedError("requeen can pass on an account key or a SAS token, but not a login")
	}
	client, err := azureClient(p)
	if err != nil {
		return nil, err
	}
	address, err := url.Parse(client.URL())
	account, isUsual := "", false
	if err == nil {
		account, isUsual = strings.CutSuffix(address.Host, ".blob.core.windows.net")
	}
	if !isUsual {
		return nil, store.DirectWriteUnsupportedError("restic 0.14 supports only blob.core.windows.net")
	}
	settings := map[string]string{
		store.ResticRepositoryEnv: "azure:" + p.Name + ":/" + dir,
		"AZURE_ACCOUNT_NAME":      account,
	}
	if key != "" {
		settings["AZURE_ACCOUNT_KEY"] = key
	} else {
		settings["AZURE_ACCOUNT_SAS"] = strings.TrimPrefix(signature, "?")
	}
	return settings, nil
}
