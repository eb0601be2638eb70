package view

import (
	"slices"
	"testing"
)

func TestACommandInARemedyStaysWhole(t *testing.T) {
	const command = "ssh-copy-id -s -i /var/lib/requeen/schedules/prod:state/ssh/key.pub u@nas"
	lines := wrapAroundCommands("Type this there as root, with its password:\n$ "+command+"\n Then run: requeen apply", 30)
	if want := []string{"Type this there as root, with", "its password:", command, "Then run: requeen apply"}; !slices.Equal(lines, want) {
		t.Errorf("the lines are %q", lines)
	}
}
