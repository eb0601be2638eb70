package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

type getFlags struct {
	repositoryFlags
	config                      bool
	out, url, identity, cluster string
	verifyKeys                  []string
}

func newBackupGetCommand(a *app) *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get -config -out DIR [ID|latest]",
		Short: "Get the configuration files out of a backup",
		Long: `Writes the configuration files of a backup into the new or empty directory of -out.
Without an ID, it takes the newest backup that has them.

On a new machine you only need -url, the URL of the repository, and -identity, the file
with the key. If the backups are signed, also give the public key with -verify-key.
Otherwise somebody who can write to the repository could give you a false configuration.

Values from the environment or from -var are in no backup. Files of -var-file from other
directories are in outside/.

To restore the swarm itself: requeen plan -restore=latest`,
		Example: "  requeen backup get -config -out prod -url file:///mnt/nas/swarm-backups -identity requeen-identity.txt",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := "latest"
			if len(args) == 1 {
				id = args[0]
			}
			return a.backupGet(cmd, f, id)
		},
	}
	f.register(cmd)
	f.jsonFlag(cmd)
	cmd.Flags().BoolVar(&f.config, "config", false, "get the configuration files (required)")
	cmd.Flags().StringVar(&f.out, "out", "", "write them into the new or empty directory `DIR` (required)")
	cmd.Flags().StringVar(&f.url, "url", "", "use the repository at `URL`; needs no configuration")
	cmd.Flags().StringVar(&f.identity, "identity", "", "with -url: decrypt with the key (identity) in `FILE`")
	cmd.Flags().StringArrayVar(&f.verifyKeys, "verify-key", nil, "with -url: only accept backups signed with the public key `KEY`; may be repeated")
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "with -url: the cluster `NAME`, if the repository has several")
	return cmd
}

func (a *app) backupGet(cmd *cobra.Command, f getFlags, id string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	if err := f.check(); err != nil {
		return err
	}
	if err := vacant(f.out); err != nil {
		return err
	}
	places, err := a.placesOf(ctx, f)
	if err != nil {
		return err
	}
	repo, b, err := findWholeIn(ctx, places, id, holdsConfig)
	if err != nil {
		return err
	}
	if !holdsConfig(b) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " has no configuration files",
			Detail: "Safety copies and imported backups contain only the swarm directory.", Remedy: "use another backup. To list them: requeen backup list"}
	}
	if f.url != "" && len(f.verifyKeys) == 0 {
		if err := a.unverified(ctx, repo, b, id); err != nil {
			return err
		}
	}
	names, err := writeConfig(ctx, repo, b, f.out)
	if f.url != "" && f.identity == "" && errors.Is(err, repoerr.ErrNoIdentity) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " is encrypted, and there is no key",
			Detail: "You need the key (identity) for one of these recipients: " + strings.Join(b.Recipients, ", ") + ".", Remedy: "add -identity FILE"}
	}
	if err != nil {
		return err
	}
	if f.json {
		return writeLines(a.out, struct {
			ID    string   `json:"id"`
			Out   string   `json:"out"`
			Files []string `json:"files"`
		}{b.ID, f.out, names})
	}
	fmt.Fprintf(a.out, "Wrote the configuration of backup %s (%s, cluster %s) to %s:\n", b.ID, words.Time(b.TakenAt), shownText([]byte(b.Cluster)), f.out)
	for _, name := range names {
		fmt.Fprintf(a.out, "  %s\n", shownText([]byte(name)))
	}
	fmt.Fprintf(a.out, "Next: requeen -chdir=%s status\n", f.out)
	return nil
}

// unverified warns of a backup whose signature nobody compares, and refuses the newest
// one where it has none and others do: a signature that is left out is how one gets in.
func (a *app) unverified(ctx context.Context, repo *repository.Repository, b state.Backup, asked string) error {
	if b.Signature != nil {
		fmt.Fprintf(a.err, "Backup %s is signed, but without -verify-key requeen can't check the signature. Read these files before you use them.\n", b.ID)
		return nil
	}
	list, err := repo.List(ctx)
	if err != nil {
		return err
	}
	signed := slices.ContainsFunc(list, func(b state.Backup) bool { return b.Signature != nil })
	switch {
	case !signed:
	case asked == "latest":
		return diag.Diagnostic{Severity: diag.Error, Code: diag.BackupNotSigned, Summary: "The newest backup, " + b.ID + ", is not signed, but others are",
			Detail: "Somebody who can write to the repository could have put it there, with a false configuration. Nothing was written.",
			Remedy: "use -verify-key with the public key, and requeen takes the newest backup signed with it. Or type the ID of the backup that you want"}
	default:
		fmt.Fprintf(a.err, "Backup %s is not signed, but others are. Read these files before you use them.\n", b.ID)
	}
	return nil
}

func (f getFlags) check() error {
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	switch {
	case !f.config:
		return refuse("backup get needs -config", "It only gets configuration files. plan and apply restore the swarm itself.",
			"add -config. To restore the swarm: requeen plan -restore=latest")
	case f.out == "":
		return refuse("-out is missing", "requeen needs a new or empty directory for the files.", "add -out DIR")
	case f.url == "" && (f.identity != "" || f.cluster != "" || len(f.verifyKeys) > 0):
		return refuse("-identity, -cluster and -verify-key need -url", "Without -url, requeen takes them from the configuration.", "add -url, or remove them")
	case f.url != "" && (f.only != "" || len(f.inputs) > 0):
		return refuse("-url can't be used with -repository, -var or -var-file", "With -url, requeen reads no configuration.", "remove them")
	}
	return nil
}

// vacant refuses a directory that holds anything: nothing is ever written over.
func vacant(dir string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return diag.Diagnostic{Severity: diag.Error, Summary: "The directory of -out can't be used", Detail: err.Error() + ".", Remedy: "use a new directory"}
	case len(entries) > 0:
		return diag.Diagnostic{Severity: diag.Error, Summary: "The directory of -out is not empty",
			Detail: fmt.Sprintf("%s contains %s, and requeen overwrites nothing.", dir, entries[0].Name()), Remedy: "use a new directory"}
	}
	return nil
}

// placesOf are where the backup is looked for: the declared repositories, or the
// one of -url, of which a single cluster may be meant without being named.
func (a *app) placesOf(ctx context.Context, f getFlags) ([]place, error) {
	if f.url == "" {
		open, err := a.openRepositories(ctx, &f.repositoryFlags)
		if err != nil {
			return nil, err
		}
		return open.places(), nil
	}
	clusters, err := repository.Clusters(ctx, f.url)
	if err != nil {
		return nil, err
	}
	name := f.cluster
	switch {
	case name == "" && len(clusters) == 1:
		name = clusters[0]
	case len(clusters) == 0:
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "There is no backup at " + f.url,
			Detail: "requeen found no cluster there. Perhaps a disk or share is not mounted.", Remedy: "check the URL, and that the disk or share is mounted"}
	case name == "":
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "There are backups of several clusters",
			Detail: "They are: " + strings.Join(clusters, ", ") + ".", Remedy: "add -cluster NAME"}
	}
	identity := f.identity
	repo, err := repository.Open(ctx, repository.Options{Name: "of -url", URL: f.url, Cluster: name, IdentityFile: identity, VerifyKeys: f.verifyKeys, NoNewBackups: true})
	return []place{{repo, name}}, err
}

func holdsConfig(b state.Backup) bool {
	if b.Problem != nil {
		return false
	}
	for _, o := range b.Stored {
		if strings.HasPrefix(o.Name, "config.tar") {
			return true
		}
	}
	return false
}

// writeConfig opens the archive to its end, where its digest is compared, and only
// then writes the files.
func writeConfig(ctx context.Context, repo *repository.Repository, b state.Backup, out string) (names []string, err error) {
	stream, err := repo.OpenObject(ctx, b.ID, "config.tar")
	if err != nil {
		return nil, err
	}
	files, err := readConfig(stream)
	if err = errors.Join(err, stream.Close()); err != nil {
		return nil, fmt.Errorf("the configuration in backup %s: %w", b.ID, err)
	}
	if err := os.MkdirAll(out, 0o700); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(out)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	for _, f := range files {
		if err := writeConfigFile(root, f); err != nil {
			return nil, err
		}
		names = append(names, f.Name)
	}
	return names, nil
}

// writeConfigFile writes a file that is not there yet.
func writeConfigFile(root *os.Root, f archive.File) error {
	name := filepath.FromSlash(f.Name)
	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(f.Data)
	return errors.Join(err, file.Close())
}

// readConfig gives the files under their own names. Names that lead out of the
// directory are refused.
func readConfig(r io.Reader) ([]archive.File, error) {
	files, err := archive.ReadTar(r)
	if err != nil {
		return nil, err
	}
	for i, f := range files {
		name, below := strings.CutPrefix(f.Name, "config/")
		if !below || !filepath.IsLocal(filepath.FromSlash(name)) {
			return nil, fmt.Errorf("%q is not a configuration file", f.Name)
		}
		files[i].Name = name
	}
	return files, nil
}
