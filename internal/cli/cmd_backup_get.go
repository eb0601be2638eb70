package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/schema"
)

func newBackupGetCommand(a *app) *cobra.Command {
	var opts backup.GetOptions
	var config bool
	var hosts, only []string
	cmd := &cobra.Command{
		Use:   "get -config -out DIR [ID|latest]",
		Short: "Get the configuration files out of a backup",
		Long: `Writes the configuration files of a backup into the new or empty directory given by -out.
Without an ID, it uses the newest backup that contains them.

On a new machine you only need -url, the URL of the repository, and -identity, the file with
the key. If the backups are signed, also give the public key with -verify-key. Otherwise
anyone who can write to the repository could give you a forged configuration.

requeen writes that URL and the path of that identity into the repository block. -host
assigns a new host to a node, and writes its address and connection, with sudo if the user
is not root. If SSH uses a hostname, or a different address from the swarm, add the swarm's
address after a comma: -host m1=ssh://root@new1,10.0.0.21 or -host m1=local,10.0.0.21. If
you have fewer hosts than before, name the node that replaces a lost node and receives its
data: -host w1=m1.

Values from the environment or from -var are never backed up. -var-file files from other
directories are written to outside/. A file that file() reads is in the backup if
nonsensitive() covers all of it and it contains no key. requeen lists the files that are
missing.

With -as, it writes the configuration of a copy instead, such as a staging system or a trial.
A copy is a cluster of its own on the hosts of -host, and only reads the repository. -only
selects its applications. See: requeen explain staging

To restore the swarm itself: requeen plan -restore=latest`,
		Example: `  requeen backup get -config -out prod -url file:///mnt/nas/swarm-backups -identity requeen-identity.txt
  requeen backup get -config -out prod -url s3://my-bucket/swarm -identity key.txt \
      -host m1=ssh://root@10.0.0.21 -host w1=ssh://ubuntu@10.0.0.22
  requeen backup get -config -as staging -only=application.shop -out staging \
      -url s3://my-bucket/swarm -identity key.txt -host m1=ssh://root@10.0.1.5`,
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.validateGetFlags(opts, config); err != nil {
				return err
			}
			var err error
			if opts.Hosts, err = parseHostFlags(hosts); err != nil {
				return err
			}
			if opts.Applications, err = parseCopyFlags(opts, only); err != nil {
				return err
			}
			return a.backups.GetConfig(cmd.Context(), opts, append(args, "latest")[0])
		},
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	cmd.Flags().BoolVar(&config, "config", false, "get the configuration files (required)")
	cmd.Flags().StringVar(&opts.Out, "out", "", "write the files into the new or empty directory `DIR` (required)")
	cmd.Flags().StringVar(&opts.URL, "url", "", "use the repository at `URL`; needs no configuration")
	cmd.Flags().StringVar(&opts.Identity, "identity", "", "with -url: decrypt with the key (identity) in `FILE`")
	cmd.Flags().StringArrayVar(&opts.VerifyKeys, "verify-key", nil,
		"with -url: only accept backups signed with the public key `KEY`; may be repeated")
	cmd.Flags().StringVar(&opts.Cluster, "cluster", "",
		"with -url: the cluster `NAME`, if the repository has several clusters with the nodes given by -host")
	cmd.Flags().StringArrayVar(&hosts, "host", nil,
		"assign a new host to a node, as `NODE=HOST`: m1=ssh://USER@ADDRESS, or w1=m1 to use another node's host; "+
			"may be repeated")
	cmd.Flags().StringVar(&opts.As, "as", "", "write the configuration of a copy with the cluster name `NAME`")
	cmd.Flags().StringSliceVar(&only, "only", nil,
		"with -as: copy only these `APPLICATIONS`, each written as application.NAME")
	return cmd
}

// parseCopyFlags validates -as with the flags that it needs, and returns the names of the applications in -only.
func parseCopyFlags(opts backup.GetOptions, only []string) (applications []string, err error) {
	refuse := func(summary, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: "Nothing was done.", Remedy: remedy}
	}
	hasHost := slices.ContainsFunc(opts.Hosts, func(h schema.NewHost) bool { return h.Successor == "" })
	switch {
	case opts.As == "" && len(only) > 0:
		return nil, refuse("-only needs -as", "to make a copy with these applications, add -as NAME")
	case opts.As == "":
		return nil, nil
	case !schema.IsName(opts.As):
		return nil, refuse("-as is not a valid cluster name", "use letters, digits and hyphens, such as -as staging")
	case !hasHost:
		return nil, refuse("A copy needs a host of its own", "name an empty host: -host m1=ssh://root@ADDRESS")
	}
	for _, part := range only {
		name, isApplication := strings.CutPrefix(part, "application.")
		if !isApplication || !schema.IsApplicationName(name) {
			return nil, refuse(fmt.Sprintf("%q in -only is not one application", part),
				"name whole applications, such as -only=application.shop")
		}
		applications = append(applications, name)
	}
	return lists.SortedUnique(applications), nil
}

// validateGetFlags returns an error if a required flag of backup get is missing, or if its flags conflict.
func (a *app) validateGetFlags(opts backup.GetOptions, hasConfigFlag bool) error {
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	hasFlagThatNeedsURL := opts.Identity != "" || opts.Cluster != "" || len(opts.VerifyKeys) > 0
	switch {
	case !hasConfigFlag:
		return refuse("backup get needs -config",
			"It only gets configuration files. plan and apply restore the swarm itself.",
			"add -config. To restore the swarm: requeen plan -restore=latest")
	case opts.Out == "":
		return refuse("-out is missing", "requeen needs a new or empty directory for the files.", "add -out DIR")
	case opts.URL == "" && hasFlagThatNeedsURL:
		return refuse("-identity, -cluster and -verify-key need -url",
			"Without -url, requeen takes them from the configuration.", "add -url, or remove them")
	case opts.URL != "" && (a.OnlyRepositoryName != "" || len(a.VariableInputs) > 0):
		return refuse("-url can't be used with -repository, -var or -var-file",
			"With -url, requeen reads no configuration.", "remove them")
	}
	return nil
}

// parseHostFlags parses all values of -host. It rejects duplicate nodes and addresses, and a node that is assigned to
// another node which has no host either.
func parseHostFlags(values []string) ([]schema.NewHost, error) {
	var hosts []schema.NewHost
	for _, value := range values {
		h, err := parseHostFlag(value)
		if err != nil { // the value is not shown: it may hold a password
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "A value of -host is not valid",
				Detail: fmt.Sprintf("Value number %d can't be used: %s. Nothing was done.", len(hosts)+1, err),
				Remedy: "write -host m1=ssh://root@10.0.0.21, or with a name: -host m1=ssh://root@new1,10.0.0.21"}
		}
		for _, other := range hosts {
			hasSameAddress := h.Address != "" && other.Address == h.Address
			if other.Node == h.Node || hasSameAddress {
				return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-host names a node or an address twice",
					Detail: fmt.Sprintf("It assigns %s to %s, and %s to %s. Nothing was done.", other.Node,
						cmp.Or(other.Address, other.Successor), h.Node, cmp.Or(h.Address, h.Successor)),
					Remedy: "name each node and address once. To put two nodes on one host, " +
						"assign one node to the other: -host w1=m1"}
			}
		}
		hosts = append(hosts, h)
	}
	for _, h := range hosts {
		isSuccessorWithoutHost := func(other schema.NewHost) bool { return other.Node == h.Successor && other.Successor != "" }
		if slices.ContainsFunc(hosts, isSuccessorWithoutHost) {
			return nil, diag.Diagnostic{Severity: diag.Error,
				Summary: "-host assigns a node to another node that has no host",
				Detail: fmt.Sprintf("%s is assigned to %s, which is itself assigned to another node. "+
					"Nothing was done.", h.Node, h.Successor),
				Remedy: "name a node that has a host: -host w1=m1"}
		}
	}
	return hosts, nil
}

// parseHostFlag parses one value of -host, which is NODE=TARGET[,ADDRESS] or NODE=NODE.
func parseHostFlag(value string) (schema.NewHost, error) {
	node, rest, hasNode := strings.Cut(value, "=")
	if !hasNode || !schema.IsName(node) {
		return schema.NewHost{}, errors.New("it does not begin with NODE=")
	}
	_, notAddress := netip.ParseAddr(rest)
	if namesNode := notAddress != nil && rest != "local" && schema.IsName(rest); namesNode {
		return schema.NewHost{Node: node, Successor: rest}, nil
	}
	target, address, _ := strings.Cut(rest, ",")
	h := schema.NewHost{Node: node, Local: target == "local", Sudo: os.Geteuid() != 0}
	if !h.Local {
		var err error
		if h.SSH, err = schema.ParseTarget(target); err != nil {
			return h, err
		}
		if h.SSH.User == "" {
			return h, errors.New("it names no user")
		}
		h.Sudo = h.SSH.User != "root"
	}
	ip, err := netip.ParseAddr(cmp.Or(address, h.SSH.Host))
	if err != nil {
		return h, errors.New("it has no IP address for the swarm")
	}
	h.Address = ip.Unmap().String()
	return h, nil
}
