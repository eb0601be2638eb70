package apitest

import (
	"net/http"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

func (s *Server) routeGitLab() {
	s.router("/api/v4")("GET", "/user", func(call) any { return gitLabUser(Bot) })
	route := s.router("/api/v4/projects/7")
	route("GET", "", func(call) any {
		if s.IgnoresVariablesRole {
			return object{"default_branch": "main", "restrict_user_defined_variables": false}
		}
		role := choose(s.LetsWritersSetVariables, "developer", "maintainer")
		return object{"default_branch": "main", "ci_pipeline_variables_minimum_override_role": role}
	})
	route("GET", "/approval_rules", func(call) any {
		if s.LetsWritersMergeAnything { // as on the Free tier
			return nil
		}
		return []object{{"approvals_required": 1}}
	})
	route("GET", "/repository/branches/main", func(call) any {
		return object{
			"commit": object{"id": s.Main}, "protected": !s.IsUnprotected,
			"developers_can_push": s.LetsWritersPush, "developers_can_merge": true,
		}
	})
	route("GET", "/repository/commits/{commit}/comments", s.listNotes("note"))
	route("POST", "/repository/commits/{commit}/discussions", s.addNote)
	route("GET", "/repository/commits/{commit}/merge_requests", func(c call) any {
		commit := c.r.PathValue("commit")
		isRelated := func(p *Pull) bool {
			return p.MergeCommit == commit || slices.ContainsFunc(p.pushes, func(e event) bool { return e.commit == commit })
		}
		return lists.Map(lists.Filter(s.pulls, isRelated), mergeRequest)
	})
	route("GET", "/members/all", func(c call) any {
		user := userNamed(c.r.FormValue("query"))
		members := []object{{"username": user.String() + "2", "access_level": 50}} // The query also finds similar names.
		if user != Outsider {
			level := choose(user == Maintainer, 40, choose(user.canWrite(), 30, 20))
			members = append(members, object{"username": user.String(), "access_level": level})
		}
		return s.page(c, members)
	})
	route("GET", "/variables", func(call) any { return []object{{"key": "REQUEEN_SSH_KEY", "protected": !s.HasOpenSecrets}} })
	route("POST", "/statuses/{commit}", s.setGitLabStatus)
	route("GET", "/merge_requests", func(c call) any {
		if c.r.FormValue("state") == "merged" {
			return lists.Map(lists.Filter(s.pulls, (*Pull).isMerged), mergeRequest)
		}
		return s.page(c, lists.Map(lists.Filter(s.pulls, func(p *Pull) bool { return !p.isMerged() }), mergeRequest))
	})

	route = s.router("/api/v4/projects/7/merge_requests/{number}")
	route("GET", "", func(c call) any { return mergeRequest(c.pull) })
	route("GET", "/diffs", func(c call) any {
		added := lists.Map(c.pull.Added, func(name string) object {
			return object{"new_path": name, "old_path": name, "new_file": true, "diff": "+"}
		})
		renamed := lists.Map(c.pull.Renamed, func(name string) object {
			return object{"new_path": name, "old_path": name + ".old", "renamed_file": true}
		})
		return s.page(c, append(added, renamed...))
	})
	route("GET", "/versions", func(c call) any {
		var versions []object
		for i, push := range slices.Backward(c.pull.pushes) {
			versions = append(versions, object{"id": i + 1, "head_commit_sha": push.commit, "created_at": push.at})
		}
		return s.page(c, versions)
	})
	route("GET", "/commits", func(c call) any {
		return s.page(c, lists.Map(c.pull.pushes, func(push event) object { return object{"id": push.commit} }))
	})
	route("GET", "/approvals", gitLabApprovals)
	route("GET", "/notes", s.gitLabNotes)
	route("POST", "/notes", s.createComment)
	route("PUT", "/notes/{id}", s.editComment)
}

func (s *Server) setGitLabStatus(c call) any {
	key := c.r.PathValue("commit") + " " + c.input.Name
	switch {
	case c.input.Ref == "main": // A Developer may not set a status on a protected branch.
		return failure{http.StatusForbidden, "403 Forbidden"}
	case c.input.State == "pending" && s.Statuses[key] == "pending":
		return failure{http.StatusBadRequest, "Cannot transition status via :enqueue from :pending"}
	}
	s.Statuses[key] = strings.Replace(c.input.State, "failed", "failure", 1)
	return object{}
}

func gitLabUser(u User) object { return object{"id": u, "username": u.String()} }

func mergeRequest(p *Pull) object {
	return object{
		"iid": p.Number, "author": gitLabUser(Author), "state": choose(p.isMerged(), "merged", "opened"), "sha": p.Head,
		"target_branch": "main", "merged_at": p.mergedAt, "merge_commit_sha": choose(p.isRebased, "", p.MergeCommit),
		"source_branch": choose(p.IsFork, "main", "topic"), "source_project_id": choose(p.IsFork, 8, 7), "target_project_id": 7,
	}
}

// approvers returns the users whose approval is in place. As on GitLab's Free tier, a push does not remove any.
func (p *Pull) approvers() (users []User) {
	for _, review := range p.reviews {
		if review.verdict == Approved {
			users = lists.AppendIfAbsent(users, review.user)
		} else if review.verdict != Commented {
			users = slices.DeleteFunc(users, func(u User) bool { return u == review.user })
		}
	}
	return users
}

func gitLabApprovals(c call) any {
	return object{"approved_by": lists.Map(c.pull.approvers(), func(u User) object { return object{"user": gitLabUser(u)} })}
}

// gitLabNotes dates each comment of the bot as if somebody had just reacted to it.
func (s *Server) gitLabNotes(c call) any {
	notes := lists.Map(c.pull.Comments, func(n *Comment) object {
		return object{
			"id": n.ID, "body": n.Body, "author": gitLabUser(n.User),
			"created_at": n.CreatedAt, "updated_at": choose(n.User == Bot, s.Now, n.UpdatedAt),
		}
	})
	for _, review := range c.pull.reviews {
		body := choose(review.verdict == Approved, "approved this merge request", "left review comments")
		notes = append(notes, object{"system": true, "body": body, "author": gitLabUser(review.user), "created_at": review.at})
	}
	if c.r.FormValue("sort") != "asc" {
		slices.Reverse(notes)
	}
	return s.page(c, notes)
}
