package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// GetOptions are the options of GetConfig.
type GetOptions struct {
	Out string // a new or empty directory
	// URL names a repository where there is no configuration. The other fields describe it.
	URL, Identity, Cluster string
	VerifyKeys             []string
	Hosts                  []schema.NewHost
	// As is the name of a copy, whose configuration is written instead of the backup's. Hosts must then have a host.
	As           string
	Applications []string // the copy's applications; nil for all
}

// GetConfig writes the configuration files of a backup, or those of a copy of its cluster, into a directory.
func (s *Commands) GetConfig(ctx context.Context, opts GetOptions, id string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := vacant(opts.Out); err != nil {
		return err
	}
	s.ArgsForAsOfSuggestion = withOtherOut(s.ArgsForAsOfSuggestion, opts.Out)
	open, err := s.placesOf(ctx, opts)
	if err != nil {
		return err
	}
	repo, b, err := open.FindWhole(ctx, id, func(b *state.Backup) bool { return holdsConfig(*b) })
	if err != nil {
		return err
	}
	if !holdsConfig(b) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " has no configuration files",
			Detail: "Safety copies and imported backups contain only the swarm directory.", Remedy: "use another backup. To list them: requeen backup list"}
	}
	if open.Config.Cluster.ID == "" && !state.NamesBackup(id, b.ID) {
		if err := checkOneSwarmPerClusterName(ctx, repo); err != nil {
			return err
		}
	}
	if opts.URL != "" && len(opts.VerifyKeys) == 0 {
		if err := s.unverified(ctx, repo, b, id); err != nil {
			return err
		}
	}
	stored, err := storedConfig(ctx, repo, b)
	if errors.Is(err, repoerr.ErrDigest) {
		b, stored, err = s.olderConfig(ctx, repo, b, err)
	}
	if opts.URL != "" && opts.Identity == "" && errors.Is(err, repoerr.ErrNoIdentity) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " is encrypted, and there is no key",
			Detail: "You need the key (identity) for one of these recipients: " + strings.Join(b.Recipients, ", ") + ".", Remedy: "add -identity FILE"}
	}
	if err != nil {
		return err
	}
	files, missing := schema.SplitStored(stored)
	var changes []string
	if opts.As == "" {
		changes, err = relocate(files, opts)
	} else {
		var file schema.File
		file, err = copyConfigFile(opts, b, open.Config.Repository(repo.Name()))
		files, missing, changes = []schema.File{file}, nil, notesOnCopy(opts, b)
	}
	if err != nil {
		return err
	}
	names, err := writeConfig(files, opts.Out)
	if err != nil {
		return err
	}
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, struct {
			ID      string   `json:"id"`
			Out     string   `json:"out"`
			Files   []string `json:"files"`
			Missing []string `json:"missing,omitempty"`
		}{b.ID, opts.Out, names, missing})
	}
	subject := fmt.Sprintf("backup %s (%s, cluster %s)", b.ID, words.Time(b.TakenAt), terminal.PrintableText(b.Cluster))
	if opts.As != "" {
		subject = "a copy"
	}
	s.PrintfWrappedUnlessJSON("Wrote the configuration of %s to %s:\n", subject, opts.Out)
	for _, name := range names {
		fmt.Fprintf(s.Out, "  %s\n", terminal.PrintableText(name))
	}
	for _, change := range changes {
		_, _ = fmt.Fprintln(s.Out, layout.Plain(change))
	}
	if len(missing) > 0 {
		s.PrintfUnlessJSON("The configuration also reads these files, which are not in the backup. Provide them first:\n")
	}
	for _, name := range missing {
		s.PrintfUnlessJSON("  %s\n", terminal.PrintableText(name))
	}
	if opts.As != "" && id != cmdline.Latest {
		id = b.ID
	}
	s.showNextAfterGet(opts, names, id)
	return nil
}

// showNextAfterGet prints the command that uses the written files. id is the backup that a copy begins with.
func (s *Commands) showNextAfterGet(opts GetOptions, files []string, id string) {
	flags := workspace.AsOfFlagSuffix(s.AsOf)
	varFiles := lists.Filter(files, schema.NeedsVarFileFlag)
	if len(varFiles) > 1 {
		s.PrintfUnlessJSON("The last -var-file wins, and the backup does not record their order. " +
			"Check the order in the next command.\n")
	}
	for _, name := range varFiles {
		flags += " -var-file " + terminal.PrintableText(words.Argument(name))
	}
	next := "status" + flags
	switch {
	case opts.As != "" && id != cmdline.Latest:
		next = "apply " + cmdline.Flag("restore", id) + flags
	case opts.As != "":
		next = "apply" + flags
	case len(opts.Hosts) > 0:
		next = "apply" + flags + "    # shows the recovery, and asks before it changes anything"
	}
	out := opts.Out
	if s.Chdir != "" && !filepath.IsAbs(out) { // The user's shell is not in the directory of -chdir.
		out = filepath.Join(s.Chdir, out)
	}
	next = "requeen " + cmdline.Flag("chdir", out) + " " + next
	if s.SuggestedAsOfCommand() != "" {
		s.PrintfUnlessJSON("Backups were lost, so an intruder may have made this one. Only if there was no break-in: %s\n", next)
		next = s.SuggestedAsOfCommand()
	}
	s.PrintfUnlessJSON("Next: %s\n", next)
}

// withOtherOut returns the arguments for a second backup get, which can't use the directory that the first has filled.
func withOtherOut(arguments []string, out string) []string {
	other, changed := filepath.Clean(out)+"-before-loss", slices.Clone(arguments)
	if filepath.Clean(out) == "." {
		other = "before-loss"
	}
	for i, argument := range arguments {
		switch flag := strings.Replace(argument, "--out", "-out", 1); {
		case flag == "-out" && i+1 < len(changed):
			changed[i+1] = other
		case strings.HasPrefix(flag, "-out="):
			changed[i] = "-out=" + other
		}
	}
	return changed
}

// olderConfig returns the newest readable configuration before that of a damaged backup, or else the failure.
func (s *Commands) olderConfig(ctx context.Context, repo *repository.Repository, damaged state.Backup, failure error) (state.Backup, []schema.File, error) {
	list, err := repo.List(ctx)
	for _, b := range lineage.BackupsContinuedBy(damaged, list) {
		isEarlier := b.SwarmID == damaged.SwarmID && b.TakenAt.Before(damaged.TakenAt)
		lacksSignature := damaged.Signature != nil && b.Signature == nil
		if !isEarlier || lacksSignature || !holdsConfig(b) {
			continue
		}
		if files, err := storedConfig(ctx, repo, b); err == nil {
			_, _ = fmt.Fprintf(s.Err,
				"The configuration in backup %s is damaged. Using the one in the older backup %s.\n", damaged.ID, b.ID)
			return b, files, nil
		}
	}
	return damaged, nil, errors.Join(failure, err)
}

// relocate writes the options into the files, and returns a sentence for each change.
func relocate(files []schema.File, opts GetOptions) ([]string, error) {
	identity, err := reusableIdentityPath(opts.Identity)
	if err != nil {
		return nil, err
	}
	return schema.Relocation{URL: opts.URL, Identity: identity, Hosts: opts.Hosts}.Rewrite(files)
}

// reusableIdentityPath returns the absolute path of an identity file, or "" if it can't be read again, as with a pipe.
func reusableIdentityPath(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return filepath.Abs(path)
	}
	return "", nil
}

// unverified warns of a backup whose signature nobody compares, and refuses the newest
// one where it has none and others do: a signature that is left out is how one gets in.
func (s *Commands) unverified(ctx context.Context, repo *repository.Repository, b state.Backup, asked string) error {
	if b.Signature != nil {
		fmt.Fprintf(s.Err, "Backup %s is signed, but without -verify-key requeen can't check the signature. Read these files before you use them.\n", b.ID)
		return nil
	}
	list, err := repo.List(ctx)
	if err != nil {
		return err
	}
	signed := slices.ContainsFunc(list, func(b state.Backup) bool { return b.Signature != nil })
	switch {
	case !signed:
	case !state.NamesBackup(asked, b.ID): // latest, or a time
		return diag.Diagnostic{Severity: diag.Error, Code: diag.BackupNotSigned, Summary: "The newest backup, " + b.ID + ", is not signed, but others are",
			Detail: "Somebody who can write to the repository could have put it there, with a false configuration. Nothing was written.",
			Remedy: "pass the public key in -verify-key to get the newest backup that is signed with it. " +
				"Or type the ID of the backup that you want"}
	default:
		fmt.Fprintf(s.Err, "Backup %s is not signed, but others are. Read these files before you use them.\n", b.ID)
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
func (s *Commands) placesOf(ctx context.Context, opts GetOptions) (catalog.Catalog, error) {
	if opts.URL == "" {
		return s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	}
	if err := s.ResolveAsOf([]schema.Repository{{URL: opts.URL}}); err != nil {
		return catalog.Catalog{}, err
	}
	clusters, err := repository.Clusters(ctx, opts.URL, s.AsOf)
	if err != nil {
		return catalog.Catalog{}, err
	}
	name := opts.Cluster
	switch {
	case name == "" && len(clusters) == 1:
		name = clusters[0]
	case len(clusters) == 0:
		s.SuggestAsOfForLostBackups("of -url", repository.AsOfTimeBeforeEmptied(ctx, opts.URL))
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error, Summary: "There is no backup at " + opts.URL,
			Detail: "requeen found no cluster there. Perhaps a disk or share is not mounted.", Remedy: "check the URL, and that the disk or share is mounted"}
	case name != "" && !slices.Contains(clusters, name):
		s.SuggestAsOfForLostBackups("of -url", repository.AsOfTimeBeforeEmptied(ctx, opts.URL))
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no cluster %q at %s", name, opts.URL), Remedy: words.SuggestAndListKnownNames(name, clusters)}
	case name == "":
		stored, err := StoredClusters(ctx, opts.URL, s.AsOf)
		if err == nil {
			name, err = onlyClusterMatchingHosts(stored, opts.Hosts)
		}
		if err != nil {
			return catalog.Catalog{}, err
		}
	}
	repo, err := repository.Open(ctx, repository.Options{OpenStore: s.OpenRepositoryStorage, Name: "of -url", URL: opts.URL, AsOf: s.AsOf, Cluster: name, IdentityFile: opts.Identity, VerifyKeys: opts.VerifyKeys, NoNewBackups: true})
	if err == nil {
		s.SuggestAsOfForLostBackups(repo.Name(), repo.AsOfTimeBeforeLoss(ctx))
	}
	cfg := &schema.Config{Cluster: schema.Cluster{Name: name}, Repositories: []schema.Repository{{Name: opts.URL}}}
	return catalog.Catalog{Config: cfg, RepositoriesByName: map[string]*repository.Repository{opts.URL: repo}, Now: s.Now, SkippedBackupNotes: s.Err}, err
}

func holdsConfig(b state.Backup) bool {
	return b.Problem == nil && slices.ContainsFunc(b.Stored, func(o state.StoredObject) bool { return strings.HasPrefix(o.Name, "config.tar") })
}

// storedConfig reads the archive to its end, where its digest is compared.
func storedConfig(ctx context.Context, repo *repository.Repository, b state.Backup) ([]schema.File, error) {
	stream, err := repo.OpenObject(ctx, b.ID, "config.tar")
	if err != nil {
		return nil, err
	}
	files, err := readConfig(stream)
	if err = errors.Join(err, stream.Close()); err != nil {
		return nil, fmt.Errorf("the configuration in backup %s: %w", b.ID, err)
	}
	return files, nil
}

func writeConfig(files []schema.File, out string) (names []string, err error) {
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
func writeConfigFile(root *os.Root, f schema.File) error {
	name := filepath.FromSlash(f.Name)
	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(f.Bytes)
	return errors.Join(err, file.Sync(), file.Close(), atomicfile.SyncName(file.Name()))
}

// readConfig gives the files under their own names. Names that lead out of the
// directory are refused.
func readConfig(r io.Reader) ([]schema.File, error) {
	files, err := archive.ReadTar(r)
	if err != nil {
		return nil, err
	}
	var config []schema.File
	for _, f := range files {
		name, below := strings.CutPrefix(f.Name, "config/")
		if !below || !filepath.IsLocal(filepath.FromSlash(name)) {
			return nil, fmt.Errorf("%q is not a configuration file", f.Name)
		}
		config = append(config, schema.File{Name: name, Bytes: f.Data})
	}
	return config, nil
}
