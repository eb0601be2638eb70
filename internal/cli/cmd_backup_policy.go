package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/bucketpolicy"
	"github.com/requeen/requeen/internal/repository/repourl"
)

func newBackupPolicyCommand(a *app) *cobra.Command {
	var principal string
	var readers []string
	var expiry bool
	cmd := &cobra.Command{
		Use:   "policy URL",
		Short: "Print a bucket policy that protects backups from a compromised server",
		Long: `Prints the policy for the server's key as JSON, or the bucket's expiry rule. With both,
deleted backups can be read for 30 more days. URL is the repository's URL, s3://BUCKET/PATH.
No configuration is needed, and nothing is contacted.

As the bucket's administrator, and not on the server: turn on versioning, set the expiry
rule, and create a key with the policy. Export that key, check it with requeen validate
-repository, and give it to the schedule with requeen apply -replace-credentials. The steps
for each provider: requeen explain protect-bucket

Exit status: 0 if the text was printed; 1 after an error.`,
		Example: `  requeen backup policy s3://backups/swarm > policy.json
  requeen backup policy -expiry s3://backups/swarm > expiry.json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			refuse := func(summary, remedy string) error {
				return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: "Nothing was printed.",
					Remedy: remedy}
			}
			u, problems := repourl.Parse(args[0])
			namesOneUser := func(arn string) bool { return arn != "" && arn != "*" }
			switch {
			case !strings.HasPrefix(args[0], "s3://"):
				return refuse("A policy needs the URL of an S3 bucket",
					"use the repository's url, such as: requeen backup policy s3://BUCKET/PATH")
			case len(problems) > 0:
				return refuse(problems[0].Text, problems[0].Remedy)
			case cmd.Flags().Changed("principal") && (!namesOneUser(principal) || expiry):
				return refuse("-principal must name one user, and can't be used with -expiry",
					"give the ARN of the server's key, without -expiry")
			case len(readers) > 0 && principal == "", slices.Contains(readers, ""), slices.Contains(readers, "*"):
				return refuse("-reader must name one user, and needs -principal",
					"give the ARN of your own key with -reader, and that of the server's key with -principal")
			}
			prefix := strings.TrimPrefix(strings.Trim(u.Path, "/")+"/", "/")
			text := bucketpolicy.VersionProtectingPolicyJSON(u.Host, prefix, principal, readers...)
			if expiry {
				text = bucketpolicy.LifecycleRuleJSON(prefix)
			}
			_, err := fmt.Fprint(a.Out, text)
			return err
		},
	}
	cmd.Flags().BoolVar(&expiry, "expiry", false, "print the bucket's expiry rule")
	cmd.Flags().StringVar(&principal, "principal", "",
		"print a bucket policy for the user `ARN` (default: a policy to attach to a user)")
	cmd.Flags().StringArrayVar(&readers, "reader", nil,
		"with -principal: also let the user `ARN` read the backups; may be repeated")
	return cmd
}
