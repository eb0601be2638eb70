//go:build slow

package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestCommandScripts runs the command line as a person types it; the hosts of these
// scripts can't be reached. What needs hosts is tested on the lab.
func TestCommandScripts(t *testing.T) {
	template, two := makeTemplate(t), makeTemplate(t)
	if err := storeBackup(t, two, recipientOf(t, two), raftdirtest.Options{Services: 3, Secrets: 1, Configs: 1, Labels: map[string]string{"zone": "b"}}, 2*time.Hour); err != nil {
		t.Fatal(err)
	}
	bucket, credentials := unlockable(t)
	swarms := makeSwarms(t)
	receiver := notifytest.HTTP(t)
	testscript.Run(t, testscript.Params{
		Dir: ignoringWraps(t, "testdata"),
		Setup: func(env *testscript.Env) error {
			env.Setenv("BUCKET", bucket)
			env.Setenv("RECEIVER", receiver.Address)
			env.Setenv("SWARMS", swarms)
			for name, value := range credentials {
				env.Setenv(name, value)
			}
			if err := prepare(env, two, "two"); err != nil {
				return err
			}
			return prepare(env, template, "prod")
		},
	})
}

// ignoringWraps copies the scripts, and lets the spaces and wildcards in their stderr patterns match line breaks, and
// the spaces between words in stdout patterns. Where a line wraps depends on the length of the temporary directory's path.
func ignoringWraps(t *testing.T, from string) string {
	assertion := regexp.MustCompile(`(?m)^((?:! )?std(?:err|out) [^'\n]*)('.*')$`)
	anyWrap := strings.NewReplacer(" ", `\s+`, ".*", `(?:.|\n\S|\n )*`)
	wordGap := regexp.MustCompile(`(\b[:;,.]?) \b`)
	names, err := filepath.Glob(filepath.Join(from, "*.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range names {
		script, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text := assertion.ReplaceAllStringFunc(string(script), func(line string) string {
			parts := assertion.FindStringSubmatch(line)
			if strings.Contains(parts[1], "stdout") {
				return parts[1] + wordGap.ReplaceAllString(parts[2], `$1\s+`)
			}
			return parts[1] + anyWrap.Replace(parts[2])
		})
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
