package cli

import (
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/plan/document"
)

// addRebootFlag adds -reboot, whose value is optional.
func addRebootFlag(cmd *cobra.Command, mode *document.RebootMode, helpPrefix string) {
	usage := helpPrefix + "reboot the nodes one at a time. -reboot=required takes only those whose updates need it, " +
		"and -reboot=cancel ends an unfinished maintenance without further reboots or installations"
	cmd.Flags().VarPF(rebootValue{mode}, "reboot", "", usage).NoOptDefVal = "true"
	mayBe(cmd, "reboot",
		cobra.CompletionWithDesc(string(document.RebootRequired), "only the nodes whose updates need it"),
		cobra.CompletionWithDesc(string(document.RebootCancel), "none of the nodes that are still to be rebooted"))
}

// rebootValue is a boolean flag that also takes the name of a mode.
type rebootValue struct{ mode *document.RebootMode }

func (v rebootValue) Type() string { return "bool" }

func (v rebootValue) String() string {
	if v.mode == nil || *v.mode == "" {
		return "false"
	}
	return string(*v.mode)
}

func (v rebootValue) Set(text string) error {
	isSet, err := strconv.ParseBool(text)
	switch mode := document.RebootMode(text); {
	case mode == document.RebootAll, mode == document.RebootRequired, mode == document.RebootCancel:
		*v.mode = mode
	case err != nil:
		return errors.New("use -reboot, -reboot=required or -reboot=cancel. To name a node, add -target=NODE")
	case isSet:
		*v.mode = document.RebootAll
	default:
		*v.mode = ""
	}
	return nil
}
