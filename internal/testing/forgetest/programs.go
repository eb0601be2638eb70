package forgetest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// arguments parses flags before, between and after words, as these programs do.
func arguments(flags *flag.FlagSet, args []string) (words []string, err error) {
	flags.SetOutput(io.Discard)
	for len(args) > 0 {
		if err := flags.Parse(args); err != nil {
			return nil, err
		}
		if args = flags.Args(); len(args) > 0 {
			words, args = append(words, args[0]), args[1:]
		}
	}
	return words, nil
}

var errUnknown = errors.New("this forge knows no such command")

// signedIn refuses what the forge would refuse without a token.
func signedIn(variable string) error {
	if os.Getenv(variable) == "" {
		return fmt.Errorf("%s is not set", variable)
	}
	return nil
}

// gh is GitHub's program, as far as the example uses it.
func gh(args []string) error {
	flags := flag.NewFlagSet("gh", flag.ContinueOnError)
	var expression, name, dir, body, query string
	flags.StringVar(&expression, "jq", "", "")
	flags.StringVar(&name, "name", "", "")
	flags.StringVar(&dir, "dir", ".", "")
	flags.StringVar(&body, "body-file", "", "")
	flags.StringVar(&body, "field", "", "")
	flags.Func("raw-field", "", func(field string) error {
		if text, isQuery := strings.CutPrefix(field, "query="); isQuery {
			query = text
		}
		return nil
	})
	method := flags.String("method", "GET", "")
	flags.Bool("paginate", false, "")
	flags.Bool("silent", false, "")
	for _, ignored := range []string{"workflow", "branch", "event", "status", "limit", "json"} {
		flags.String(ignored, "", "")
	}
	words, err := arguments(flags, args)
	if err == nil {
		err = signedIn("GH_TOKEN")
	}
	if err != nil {
		return err
	}
	if len(words) < 2 {
		return errUnknown
	}
	switch words[0] + " " + words[1] {
	case "run list":
		return answered("run-list-"+flags.Lookup("branch").Value.String()+"-"+flags.Lookup("event").Value.String(), expression)
	case "run download":
		return download(dir, append(words[2:], name)...)
	case "api graphql":
		if err := checkQuery(query); err != nil {
			return err
		}
	case "pr comment":
		return post("", body)
	}
	if words[0] != "api" {
		return errUnknown
	}
	if _, id, isComment := strings.Cut(words[1], "/issues/comments/"); isComment && *method == "PATCH" {
		return post(id, body)
	}
	return answered(words[1], expression)
}

var answeredField = regexp.MustCompile(`"(\w+)":`)

// checkQuery refuses a query of GraphQL that does not ask for each field of the answer: GitHub would leave that out.
func checkQuery(query string) error {
	data, err := answer("graphql")
	for _, field := range answeredField.FindAllStringSubmatch(string(data), -1) {
		if field[1] != "data" && !strings.Contains(query, field[1]) {
			return fmt.Errorf("the query lacks %s", field[1])
		}
	}
	return err
}

func answered(path, expression string) error {
	data, err := answer(path)
	if err != nil {
		return err
	}
	if expression == "" {
		_, err = os.Stdout.Write(data)
		return err
	}
	return filter(os.Stdout, expression, bytes.NewReader(data), false)
}

// download copies an artifact to a directory.
func download(dir string, elem ...string) error {
	from := filepath.Join(append([]string{os.Getenv(Variable), "artifacts"}, elem...)...)
	if _, err := os.Stat(from); err != nil {
		return fmt.Errorf("no artifact matches any of the names provided: %w", err)
	}
	return os.CopyFS(dir, os.DirFS(from))
}

// glab is GitLab's program, as far as the example uses it.
func glab(args []string) error {
	flags := flag.NewFlagSet("glab", flag.ContinueOnError)
	method := flags.String("method", "GET", "")
	field := flags.String("field", "", "")
	flags.Bool("paginate", false, "")
	words, err := arguments(flags, args)
	if err == nil {
		err = signedIn("GITLAB_TOKEN")
	}
	if err != nil {
		return err
	}
	if len(words) != 2 || words[0] != "api" {
		return errUnknown
	}
	if _, id, isNote := strings.Cut(words[1], "/notes/"); isNote && *method == "PUT" {
		return post(id, *field)
	}
	if strings.HasSuffix(words[1], "/notes") && *method == "POST" {
		return post("", *field)
	}
	if _, artifact, ok := strings.Cut(words[1], "/jobs/"); ok && strings.Contains(artifact, "/artifacts/") {
		job, path, _ := strings.Cut(artifact, "/artifacts/")
		data, err := os.ReadFile(filepath.Join(os.Getenv(Variable), "artifacts", job, path))
		if err == nil {
			_, err = os.Stdout.Write(data)
		}
		return err
	}
	return answered(words[1], "")
}

// jq filters its standard input.
func jq(args []string) error {
	flags := flag.NewFlagSet("jq", flag.ContinueOnError)
	flags.Bool("r", false, "")
	compact := flags.Bool("c", false, "")
	words, err := arguments(flags, args)
	if err != nil {
		return err
	}
	if len(words) != 1 {
		return errUnknown
	}
	return filter(os.Stdout, words[0], os.Stdin, *compact)
}

// curl fetches a file, or an artifact of a branch's newest job. The project is private, so for that a token has to
// come on the standard input.
func curl(args []string) error {
	flags := flag.NewFlagSet("curl", flag.ContinueOnError)
	config := flags.String("config", "", "")
	output := flags.String("output", "", "")
	address := flags.String("url", "", "")
	for _, ignored := range []string{"fail", "silent", "show-error", "location"} {
		flags.Bool(ignored, false, "")
	}
	if _, err := arguments(flags, args); err != nil {
		return err
	}
	u, err := url.Parse(*address)
	if err != nil {
		return err
	}
	file := u.Path
	if u.Scheme != "file" {
		if *config != "-" || !hasJobToken(os.Stdin) {
			return errors.New("HTTP 404")
		}
		_, path, _ := strings.Cut(u.Path, "/jobs/artifacts/")
		branch, path, _ := strings.Cut(path, "/raw/")
		file = filepath.Join(os.Getenv(Variable), "artifacts", branch, u.Query().Get("job"), path)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(*output, data, 0o600)
}

func hasJobToken(config io.Reader) bool {
	text, err := io.ReadAll(config)
	return err == nil && strings.HasPrefix(string(text), `header = "JOB-TOKEN: `)
}
