package ui

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// credentialTextByURLScheme describes the credentials that a repository needs, by the scheme of its URL.
var credentialTextByURLScheme = map[string]string{
	"file":   "that disk or share, mounted at the same path",
	"sftp":   "an ssh key that the server accepts",
	"s3":     "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a profile",
	"gs":     "GOOGLE_APPLICATION_CREDENTIALS, or a gcloud login",
	"azblob": "AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or an az login",
}

// recoverySheetPage returns a printable page with the instructions for recovering from a total loss. It names keys and
// variables, but shows none of their values.
func (p *page) recoverySheetPage() string {
	cfg := p.Config
	p.begin("If everything is lost")
	p.writeMarkup(`<h1>If all of {} is lost</h1><p class="soft">As of {}. This page contains no secrets. `+
		`Keep a copy somewhere that survives the loss of the servers. `+
		`<button type="button" class="print">Print</button></p>`,
		cfg.Cluster.Name, p.formatTime(p.Now))
	p.writeMarkup("<h2>What you need</h2>")
	p.beginTable("What", "Which", "Where it is kept?")
	need := func(what, which string) {
		p.writeMarkup(`<tr><td>{}</td><td>{}</td><td class="blank"></td></tr>`, what, which)
	}
	var gets []string
	for _, r := range cfg.Repositories {
		url := r.URL // a repository's URL never contains a password
		scheme, _, _ := strings.Cut(url, ":")
		need("Repository "+r.Name, url)
		need("Access to it", cmp.Or(credentialTextByURLScheme[scheme], "its credentials"))
		get := "requeen backup get -config -out " + words.Argument(cfg.Cluster.Name) + " -url " + words.Argument(url)
		if !r.Plaintext {
			need("The identity file. Without it, no backup can be decrypted",
				cmp.Or(r.Identity, "a file")+", the private key of "+strings.Join(r.Recipients, " or "))
			get += " -identity IDENTITY_FILE"
		}
		if len(r.VerifyKeys) > 0 {
			need("The signing key, for new backups",
				cmp.Or(r.SignKeyFile, "the private key of "+strings.Join(r.VerifyKeys, " or ")))
		}
		gets = append(gets, get)
	}
	variables := slices.Clone(cfg.Outside.Environment)
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			variables = append(variables, b.Schedule.Environment...)
		}
	}
	if len(variables) > 0 {
		need("Environment variables", strings.Join(lists.SortedUnique(variables), ", "))
	}
	if backups := p.distinctBackupsNewestFirst(); len(backups) > 0 && backups[0].Autolocked && !backups[0].KeyEscrowed() {
		need("The swarm's unlock key", "for cluster.unlock_key")
	}
	p.endTable()
	p.writeRecoverySteps(gets)
	return p.end()
}

func (p *page) writeRecoverySteps(gets []string) {
	var hosts string
	var names []string
	for _, n := range p.Config.Nodes {
		hosts += " -host " + n.Name + "=ssh://root@NEW_ADDRESS"
		names = append(names, n.Name+" ("+n.Role+", now "+n.Address+")")
	}
	p.writeMarkup(`<h2>What to do</h2><ol><li><p>Get new hosts with Docker and ssh for {}. `+
		`Don't run <code>docker swarm init</code> there, and install no panel.</p></li>
<li><p>Install requeen and restic on a Linux machine that reaches them. `+
		`Set the environment variables and <code>-var</code> values that your configuration uses, if any.</p></li><li>`,
		words.List(names))
	for i, get := range gets {
		p.writeCommandLine([]string{"Get the configuration from the backup", "Or from this repository"}[min(i, 1)], get+hosts)
	}
	p.writeMarkup("</li><li>")
	p.writeCommandLine("Read the plan, and approve it", "cd "+words.Argument(p.Config.Cluster.Name)+" && requeen apply")
	p.writeMarkup("</li><li>")
	p.writeCommandLine("Point DNS to the new addresses, and check", "requeen status")
	p.writeMarkup(`</li></ol><p class="soft">For the full guide, run: <code>requeen explain recovery</code></p>`)
}
