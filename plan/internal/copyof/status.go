package copyof

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// SealProblem is a reason why the containers of a copy may reach more than its block allows.
type SealProblem struct {
	Node, Text, Remedy string
	// IsUnknown reports that the seal could not be judged.
	IsUnknown bool
}

// SealProblems judges the seals of an observation that has tested them. It skips the hosts that were not reached.
func SealProblems(copyOf *schema.CopyOf, st *state.State) (problems []SealProblem) {
	const apply = "To seal it: requeen apply"
	var bypasses []state.Bypass
	for _, h := range lists.Filter(st.Hosts, func(h state.Host) bool { return h.Looked == state.Present }) {
		add := func(isUnknown bool, remedy, format string, args ...any) {
			problems = append(problems, SealProblem{h.Name, fmt.Sprintf(format, args...), remedy, isUnknown})
		}
		switch s := h.Seal; {
		case s == nil:
			add(true, diag.Remedy(diag.HostUnreachable), "The seal of %s could not be read.", h.Name)
		case !s.IsInstalled && copyOf.IsSealed():
			add(false, apply, "%s is not sealed. Its containers can reach whatever the original's reach.", h.Name)
		case !s.Enforces(copyOf.AllowOutgoing):
			add(false, apply, "The seal of %s differs from the copy_of block, or was changed on the host.", h.Name)
		case s.Test == nil:
		case s.Test.HasConnected:
			add(false, "Remove the rules that come before REQUEEN-SEAL and REQUEEN-REJECT in its iptables.",
				"The seal of %s does not hold. A test container has reached its host.", h.Name)
		case s.Test.Failure != "":
			add(true, "Fix the cause on that host.", "The seal of %s could not be tested: %s.", h.Name, s.Test.Failure)
		default:
			bypasses = lists.AppendIfAbsent(bypasses, unallowedBypasses(copyOf, s.Test.Bypasses)...)
		}
	}
	if len(bypasses) > 0 {
		problems = append(problems, SealProblem{Text: describeBypasses(bypasses) + ".",
			Remedy: "In the copy_of block, either leave that out and remove it from the copy, or let it run unsealed:\n" +
				attributeWith("exclude", copyOf.Exclude, bypasses) + "\n" + attributeWith("allow_bypass", copyOf.AllowBypass, bypasses)})
	}
	return problems
}

// Databases has the sorted names of a copy's running database servers.
type Databases struct {
	// Masked and Unproven went through their current scripts, with and without a proof of the masking.
	Masked, Unproven []string
	Unmasked         []string
}

// RunningDatabases tells which of the running servers are masked.
func RunningDatabases(copyOf *schema.CopyOf, st *state.State) Databases {
	var masked, unproven, unmasked []string
	outdated := outdatedApplications(copyOf, st)
	for _, h := range lists.Filter(st.Hosts, func(h state.Host) bool { return h.Storage != nil }) {
		for _, db := range h.Storage.Databases {
			c := lists.Find(h.Storage.Containers, func(c state.LocalContainer) bool { return c.ID == db.Container })
			name := c.Name
			if c.Service != "" {
				name = c.Service
			}
			hasCurrentSettings := isSelected(copyOf, c.Application()) && !slices.Contains(outdated, c.Application())
			switch {
			case name == "":
			case copyOf.SQL[name] == "" || !hasCurrentSettings:
				unmasked = append(unmasked, name)
			case isMaskingProven(st, name):
				masked = append(masked, name)
			default:
				unproven = append(unproven, name)
			}
		}
	}
	return Databases{lists.SortedUnique(masked), lists.SortedUnique(unproven), lists.SortedUnique(unmasked)}
}

// isMaskingProven reports whether a proof is recorded for the server's current data. A run that is killed may have
// replaced the data without updating the record.
func isMaskingProven(st *state.State, server string) bool {
	id := st.Swarm.Record.Applied.MaskingProofs[server]
	hasNewerData := func(h state.Host) bool {
		return slices.ContainsFunc(h.DataRestores, func(r state.HostRestore) bool { return r.Supersedes(id) })
	}
	return id != "" && !slices.ContainsFunc(st.Hosts, hasNewerData)
}

// DataOrigins returns the ID of the backup from which each existing application was last restored, where that is recorded.
func DataOrigins(st *state.State) map[string]string {
	origins := map[string]string{}
	for _, name := range liveApplications(st) {
		if id := st.Swarm.Record.Applied.CopiedFrom[name]; id != "" {
			origins[name] = id
		}
	}
	return origins
}
