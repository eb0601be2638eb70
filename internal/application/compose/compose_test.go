package compose

import (
	"strings"
	"testing"
)

func TestNamedFiles(t *testing.T) {
	others := map[string]string{
		"/srv/base/common.yml": "services: {base: {env_file: base.env}}",
		"/srv/db/compose.yml":  "include: [../app/compose.yml]\nservices: {db: {env_file: db.env}}",
	}
	for name, c := range map[string]struct{ file, paths, gaps string }{
		"the forms of env_file": {file: "services:\n  a: {env_file: a.env}\n  b: {env_file: [../b.env, {path: /etc/c.env, required: false}]}\n  c: {env_file: a.env, label_file: [labels]}",
			paths: "/etc/c.env /srv/app/a.env /srv/app/labels /srv/b.env"},
		"anchors":               {file: "x-f: &f [f.env]\nx-s: &s {env_file: s.env}\nservices: {a: {<<: *s}, b: {env_file: *f}}", paths: "/srv/app/f.env /srv/app/s.env"},
		"tags of an override":   {file: "services:\n  a:\n    env_file: !override [o.env]\n  b:\n    env_file: !reset null\n  c: !reset null", paths: "/srv/app/o.env"},
		"several documents":     {file: "services: {a: {env_file: a}}\n---\nservices: {a: {env_file: b}}", paths: "/srv/app/a /srv/app/b"},
		"secrets and configs":   {file: "secrets: {s: {file: s.txt}, e: {environment: E}}\nconfigs: {c: {file: ./c.ini}}", paths: "/srv/app/c.ini /srv/app/s.txt"},
		"extends":               {file: "services: {a: {extends: {file: ../base/common.yml, service: base}}, b: {extends: a, env_file: b}}", paths: "/srv/app/b /srv/base/base.env /srv/base/common.yml"},
		"a circle of includes":  {file: "include: [../db/compose.yml]", paths: "/srv/app/.env /srv/app/compose.yml /srv/db/.env /srv/db/compose.yml /srv/db/db.env"},
		"an include's own dir":  {file: "include: [{path: [../base/common.yml], project_directory: /opt, env_file: i.env}]", paths: "/opt/base.env /srv/app/i.env /srv/base/common.yml"},
		"a remote include":      {file: "include: ['oci://localhost/app:1']"},
		"a file that is absent": {},
		"variables":             {file: "services: {a: {env_file: ['${STAGE}.env', ~/a.env]}}", gaps: "/srv/app/compose.yml names ${STAGE}.env; /srv/app/compose.yml names ~/a.env"},
		"no YAML":               {file: "services: {PASSWORD", gaps: "/srv/app/compose.yml can't be read"},
		"an anchor in itself":   {file: "services: {a: {env_file: &f [a, *f]}}", paths: "/srv/app/a"},
		"no answer":             {file: "include: [/mnt/x.yml]", paths: "/mnt/.env /mnt/x.yml", gaps: "/mnt/x.yml can't be read"},
	} {
		others["/srv/app/compose.yml"] = c.file
		paths, gaps := ReferencedFiles("/srv/app", []string{"/srv/app/compose.yml"}, func(path string) ([]byte, bool) {
			content, isKnown := others[path]
			return []byte(content), isKnown
		})
		if strings.Join(paths, " ") != c.paths || strings.Join(gaps, "; ") != c.gaps {
			t.Errorf("%s: the paths are %q and the gaps %q, want %q and %q", name, paths, gaps, c.paths, c.gaps)
		}
	}
}
