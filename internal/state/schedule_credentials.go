package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// credentialPrefixes are the prefixes of the environment variables that storage providers' libraries and tools read.
var credentialPrefixes = []string{"AWS_", "AZURE_", "GOOGLE_", "RCLONE_"}

// CredentialProvider returns the prefix that a variable shares with the other credentials of its storage provider, or ""
// if it is no storage credential. Settings such as AWS_ENDPOINT_URL count too, because a key is valid only with them.
func CredentialProvider(variable string) string {
	return lists.Find(credentialPrefixes, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
}

// IsCredential reports whether an environment variable belongs to the credentials of a storage provider.
func IsCredential(variable string) bool { return CredentialProvider(variable) != "" }

// SelectsStorage reports whether a credential decides which server or account a repository is on.
func SelectsStorage(variable string) bool {
	isOfRclone := strings.HasPrefix(variable, "RCLONE_") && strings.HasSuffix(variable, "_ENDPOINT")
	return isOfRclone || slices.Contains(
		[]string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_DOMAIN"}, variable)
}

// InstalledCredentials returns the names of the storage credentials that the schedule of a cluster's backup block has
// on the host.
func (h *Host) InstalledCredentials(cluster, backup string) []string {
	if installed := h.Schedule(cluster, backup); installed != nil {
		return installed.Credentials
	}
	return nil
}

// ReplaceCredentialsCommand is the command that gives schedules the storage credentials of the shell that runs it.
const ReplaceCredentialsCommand = "requeen apply -replace-credentials"
