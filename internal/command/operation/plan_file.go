package operation

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// minSecretSubstringLength is the length from which a variable's value counts as secret if a secret contains it. A name
// such as that of a deployment stage is shorter.
const minSecretSubstringLength = 12

// variablesWithoutSecretValues returns -var and -var-file as a plan records them, without the values that are secret.
func variablesWithoutSecretValues(cfg *schema.Config, inputs []schema.Input) (list []document.Variable) {
	secrets := []schema.Secret{cfg.Cluster.UnlockKey}
	for _, b := range cfg.Backups {
		if b.Notify != nil {
			secrets = append(append(secrets, b.Notify.Heartbeat), b.Notify.URLs...)
		}
	}
	for _, in := range inputs {
		v := document.Variable{File: in.File, Name: in.Name, Value: in.Value}
		isUsedAsSecret := slices.ContainsFunc(secrets, func(s schema.Secret) bool { return overlapsSecret(in.Value, s) })
		if isUsedAsSecret || diag.HasSecret(in.Value) || slices.Contains(cfg.Outside.SensitiveVars, in.Name) {
			v.Value, v.IsSecret = "", true
		}
		list = append(list, v)
	}
	return list
}

// overlapsSecret reports whether a value contains a secret, or is a long part of one.
func overlapsSecret(value string, secret schema.Secret) bool {
	if !secret.Known() {
		return false
	}
	isPartOfSecret := len(value) >= minSecretSubstringLength && strings.Contains(secret.Reveal(), value)
	return isPartOfSecret || strings.Contains(value, secret.Reveal())
}

// refuseOverwritingNeededFile refuses a value of -out that names a file which requeen needs. A name that the shell has
// completed wrongly could replace the identity, and no backup could be decrypted any more.
func refuseOverwritingNeededFile(ws *workspace.Workspace, out string) error {
	needed := []string{ws.ObservationFilePath}
	for _, in := range ws.VariableInputs {
		needed = append(needed, in.File)
	}
	for _, r := range ws.Config().Repositories {
		needed = append(needed, r.Identity)
	}
	var why string
	switch {
	case out == "":
		return nil
	case strings.HasSuffix(out, ".rq.hcl"), schema.MayHoldSecrets(out):
		why = "has the name of a configuration file"
	case containsPrivateKeyOrToken(out):
		why = "holds a private key"
	case slices.ContainsFunc(needed, func(file string) bool { return isSameFile(file, out) }):
		why = "is a file that this command reads"
	default:
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen does not write to %q", out),
		Detail: "It " + why + ". Nothing was done.", Remedy: "use another file name in -out"}
}

// maxKeyFileSize is larger than any file of keys.
const maxKeyFileSize = 64 << 10

// containsPrivateKeyOrToken reports whether a file contains a private key or a token. It reports false for a plan or an
// observation, which may have one in a label, and may be replaced.
func containsPrivateKeyOrToken(file string) bool {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	data, _ := io.ReadAll(io.LimitReader(f, maxKeyFileSize))
	text := bytes.ReplaceAll(savedtext.ToUTF8(data), []byte{0}, nil) // a key in any encoding must not be overwritten
	return !bytes.Contains(text, []byte(`"format_version"`)) && diag.HasSecret(string(text))
}

// isSameFile reports whether two paths lead to the same regular file.
func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	if errA != nil || errB != nil {
		return false
	}
	return infoA.Mode().IsRegular() && os.SameFile(infoA, infoB)
}
