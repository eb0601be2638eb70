package simulator

import (
	"fmt"
	"strings"
)

// unusedSecrets is enough to outnumber the services of any script many times.
const unusedSecrets = 60

// secretEvents are about the versioned secrets that deployments leave behind.
var secretEvents = []event{
	{usage: "unused-secrets create|remove", weight: 1, needsManager: true, requires: canChangeSecrets, run: func(r *Run, a arguments) {
		names := make([]string, unusedSecrets)
		for i := range names {
			names[i] = fmt.Sprint("key_v", i)
		}
		if a.words[0] == "remove" {
			r.docker("secret rm " + strings.Join(names, " "))
			return
		}
		for _, name := range names {
			r.docker("secret create " + name + " /etc/hostname")
		}
	}},
}

func canChangeSecrets(r *Run, a arguments) bool {
	exist := r.backend.Docker(r.manager().name, "secret", "inspect", "key_v0") == nil
	return exist == (a.words[0] == "remove")
}
