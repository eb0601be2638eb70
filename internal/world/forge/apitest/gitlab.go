package apitest

import (
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/forge"
)

var gitLabSources = map[forge.JobTrigger]string{
	forge.PullRequestEvent: "merge_request_event", forge.MergeQueueEvent: "merge_request_event", forge.PushEvent: "push",
	forge.ScheduleEvent: "schedule", forge.ManualEvent: "web",
}

func (s *Server) gitLabEnvironment(e forge.JobTrigger, p *Pull, workspace string) map[string]string {
	env := map[string]string{
		"GITLAB_CI": "true", "CI_API_V4_URL": s.URL + "/api/v4", "CI_PROJECT_ID": "7", "CI_PROJECT_DIR": workspace,
		"CI_COMMIT_SHA": p.MergeCommit, "CI_COMMIT_BRANCH": "main",
		"CI_PIPELINE_SOURCE": gitLabSources[e],
	}
	if e == forge.PullRequestEvent || e == forge.MergeQueueEvent {
		env["CI_MERGE_REQUEST_EVENT_TYPE"] = choose(e == forge.MergeQueueEvent, "merge_train", "detached")
		env["CI_COMMIT_SHA"], env["CI_COMMIT_BRANCH"], env["CI_MERGE_REQUEST_IID"] = p.Head, "", strconv.Itoa(p.Number)
		env["CI_MERGE_REQUEST_PROJECT_ID"], env["CI_MERGE_REQUEST_SOURCE_PROJECT_ID"] = "7", choose(p.IsFork, "8", "7")
	}
	return env
}

func (s *Server) routeGitLab() {
	s.router("/api/v4")("GET", "/user", func(call) any { return gitLabUser(Bot) })
	route := s.router("/api/v4/projects/7")
	route("GET", "", func(call) any { return object{"default_branch": "main"} })
	route("GET", "/repository/branches/main", func(call) any { return object{"commit": object{"id": s.Main}} })
	route("GET", "/repository/commits/{commit}/comments", s.listNotes("note"))
	route("POST", "/repository/commits/{commit}/discussions", s.addNote)
	route("GET", "/repository/commits/{commit}/merge_requests", func(c call) any {
		commit := c.r.PathValue("commit")
		isRelated := func(p *Pull) bool {
			return p.MergeCommit == commit || slices.ContainsFunc(p.pushes, func(e event) bool { return e.commit == commit })
		}
		return lists.Map(lists.Filter(s.pulls, isRelated), mergeRequest)
	})
	route("GET", "/members/all/{id}", func(c call) any {
		id, _ := strconv.Atoi(c.r.PathValue("id"))
		if User(id) == Outsider {
			return nil
		}
		return object{"access_level": choose(User(id).canWrite(), 30, 20)}
	})
	route("GET", "/merge_requests", func(call) any { return lists.Map(lists.Filter(s.pulls, (*Pull).isMerged), mergeRequest) })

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

func gitLabUser(u User) object { return object{"id": u, "username": u.String()} }

func mergeRequest(p *Pull) object {
	return object{
		"iid": p.Number, "author": gitLabUser(Author), "state": choose(p.isMerged(), "merged", "opened"), "sha": p.Head,
		"target_branch": "main", "merged_at": p.mergedAt, "merge_commit_sha": choose(p.isRebased, "", p.MergeCommit),
		"merge_when_pipeline_succeeds": p.HasAutoMerge,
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

// gitLabNotes dates each comment as if somebody had just reacted to it.
func (s *Server) gitLabNotes(c call) any {
	notes := lists.Map(c.pull.Comments, func(n *Comment) object {
		return object{"id": n.ID, "body": n.Body, "author": gitLabUser(n.User), "created_at": n.UpdatedAt, "updated_at": s.Now}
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
