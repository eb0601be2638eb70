package forgetest

import (
	"fmt"
	"strconv"
	"strings"
)

// Review is a review of a pull request on GitHub.
type Review struct {
	Author, State, Commit, Body string
	EditedAt                    string // empty if it was never edited
}

// Reviews returns the answer of GitHub's GraphQL API for a pull request with these reviews.
func Reviews(reviews ...Review) string {
	var nodes []string
	for _, r := range reviews {
		edited := "null"
		if r.EditedAt != "" {
			edited = strconv.Quote(r.EditedAt)
		}
		nodes = append(nodes, fmt.Sprintf(`{"author": {"login": %q}, "state": %q, "commit": {"oid": %q}, "body": %q, "lastEditedAt": %s}`,
			r.Author, r.State, r.Commit, r.Body, edited))
	}
	return `{"data": {"repository": {"pullRequest": {"reviews": {"nodes": [` + strings.Join(nodes, ",") + `]}}}}}`
}
