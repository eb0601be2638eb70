package pipeline

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/schema"
)

// secret is an environment variable of the CI job or the timer. Description describes its value for the user.
type secret struct{ Name, Description string }

// unlockKeyVariablePattern matches the name of the variable from which the configuration reads the swarm's unlock key.
// schema.Outside.Environment omits that variable, because only recoveries need it.
var unlockKeyVariablePattern = regexp.MustCompile(`(?m)^\s*unlock_key\s*=.*\benv\("(\w+)"\)`)

// StorageEnvNames returns the environment variables that configure access to the backup repository at url: the usual
// credentials, and the optional settings. Both are nil for a storage that has no such variables.
func StorageEnvNames(url string) (usual, others []string) {
	switch scheme, _, _ := strings.Cut(url, ":"); scheme {
	case "s3":
		return []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"},
			[]string{"AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_REGION"}
	case "azblob":
		return []string{"AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_KEY"},
			[]string{"AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGE_DOMAIN", "AZURE_STORAGE_SAS_TOKEN"}
	}
	return nil, nil
}

// requiredSecrets returns the secrets that a job needs to plan and apply the configuration, and to restore its backups.
func requiredSecrets(cfg *schema.Config, w workflow) (list []secret) {
	add := func(content string, names ...string) {
		for _, name := range names {
			if !slices.ContainsFunc(list, func(s secret) bool { return s.Name == name }) {
				list = append(list, secret{name, content})
			}
		}
	}
	inFile, identity := "", "the contents of "
	if w.IsTimer {
		inFile, identity = "the path of ", "the path of a copy of "
		add(w.Forge, "REQUEEN_FORGE")
		add("the server, such as https://git.example.com", "REQUEEN_FORGE_URL")
		add("OWNER/NAME", "REQUEEN_FORGE_REPOSITORY")
	}
	switch {
	case w.Forge == GitLab:
		add("an access token with the role Maintainer and the scope api", "REQUEEN_CI_TOKEN")
	case w.Forge != GitHub:
		add("the token of a bot that is an administrator of the repository,\n"+
			"with the scopes write:repository, write:issue and read:user", "REQUEEN_CI_TOKEN")
	case w.IsTimer:
		add("a bot's token that reads the contents, and writes pull requests and commit statuses", "REQUEEN_CI_TOKEN")
	}
	add(inFile+"a private SSH key, without a passphrase, for every host", "REQUEEN_SSH_KEY")
	for _, r := range cfg.Repositories {
		if !r.Plaintext {
			add(identity+cmp.Or(r.Identity, "the identity file"), "REQUEEN_IDENTITY")
		}
		usual, others := StorageEnvNames(r.URL)
		others = slices.DeleteFunc(others, func(name string) bool { return os.Getenv(name) == "" })
		add(fmt.Sprintf("for repository %q", r.Name), append(usual, others...)...)
	}
	for _, file := range cfg.Files {
		if found := unlockKeyVariablePattern.FindSubmatch(file.Bytes); found != nil {
			add("the swarm's unlock key", string(found[1]))
		}
	}
	add("the value that the configuration reads with env()", cfg.Outside.Environment...)
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			add(fmt.Sprintf("for the schedule of backup %q", b.Name), b.Schedule.Environment...)
		}
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "RQ_VAR_") {
			add("the same value as in this shell", name)
		}
	}
	return list
}
