package apitest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/forge"
)

func (s *Server) routeGitHub() {
	route := s.router("/api/v3/repos/team/swarm")
	s.routeShared(route)
	s.router("/api/v3")("GET", "/user", func(call) any { return s.userObject(Bot) })
	route("GET", "/branches/main", func(call) any { return object{"commit": object{"sha": s.Main}, "protected": !s.IsUnprotected} })
	route("GET", "/issues/{number}/comments", func(c call) any { return s.page(c, lists.Map(c.pull.Comments, s.commentObject)) })
	route("GET", "/collaborators/{name}/permission", func(c call) any {
		user := userNamed(c.r.PathValue("name"))
		if user == Outsider {
			return nil
		}
		permission := choose(user.canWrite(), "write", "read") // The role maintain shows only in role_name.
		return object{"permission": permission, "role_name": choose(user == Maintainer, "maintain", permission)}
	})
	s.router("/api")("POST", "/graphql", func(c call) any {
		comment := s.commentWithID(strings.Split(c.input.Query, `"`)[1])
		return object{"data": object{"node": object{"body": comment.Body, "lastEditedAt": choose(comment.IsEdited, &s.Now, nil)}}}
	})
	route("GET", "/actions/secrets", func(call) any { return object{"secrets": s.openSecrets()} })
	route("GET", "/environments/prod", func(call) any {
		return object{"deployment_branch_policy": object{"protected_branches": false, "custom_branch_policies": true}}
	})
	route("GET", "/environments/open", func(call) any { return object{"deployment_branch_policy": nil} })
	route("GET", "/environments/prod/deployment-branch-policies", func(call) any {
		return object{"branch_policies": []object{{"name": choose(s.HasOpenSecrets, "*", "main"), "type": "branch"}}}
	})
}

func (s *Server) openSecrets() []object {
	return []object{{"name": choose(s.HasOpenSecrets, "REQUEEN_SSH_KEY", "OTHER")}}
}

func (s *Server) routeGitea() {
	route := s.router("/api/v1/repos/team/swarm")
	s.routeShared(route)
	s.router("/api/v1")("GET", "/user", func(call) any { return s.userObject(Bot) })
	route("GET", "/branches/main", func(call) any {
		return object{
			"commit": object{"id": s.Main}, "protected": !s.IsUnprotected, "required_approvals": choose(s.IsUnprotected, 0, 1),
			"effective_branch_protection_name": choose(s.IsUnprotected, "", "main"),
		}
	})
	route("GET", "/branch_protections/main", func(call) any {
		return object{"enable_push": s.LetsWritersPush, "dismiss_stale_approvals": !s.LetsWritersMergeAnything}
	})
	route("GET", "/issues/comments/{id}/reactions", func(c call) any {
		return lists.Map(s.commentWithID(c.r.PathValue("id")).LikedBy, func(u User) object {
			return object{"user": s.userObject(u), "content": "+1"}
		})
	})
	route("GET", "/issues/{number}/comments", func(c call) any { return lists.Map(c.pull.Comments, s.commentObject) }) // not paged
	route("GET", "/collaborators/{name}/permission", func(c call) any {
		user := userNamed(c.r.PathValue("name"))
		return object{"permission": choose(user == Maintainer || user == Bot, "admin", choose(user.canWrite(), "write", "read"))}
	})
	route("GET", "/actions/secrets", func(c call) any { return s.page(c, s.openSecrets()) })
}

// routeShared adds the endpoints that Gitea has taken over from GitHub.
func (s *Server) routeShared(route func(method, path string, handle func(call) any)) {
	route("GET", "", func(call) any { return object{"default_branch": "main"} })
	route("GET", "/pulls", func(c call) any {
		wantsClosed := c.r.FormValue("state") == "closed"
		pulls := lists.Filter(s.pulls, func(p *Pull) bool { return p.isMerged() == wantsClosed })
		objects := lists.Map(pulls, func(p *Pull) object { return s.versionedPullObject(c, p) })
		if wantsClosed { // The pull requests that were closed without a merge are the newest.
			for i := range s.Abandoned {
				objects = slices.Insert(objects, 0, object{"number": len(s.pulls) + 1 + i, "state": "closed"})
			}
			size, _ := strconv.Atoi(c.r.FormValue("per_page") + c.r.FormValue("limit"))
			number, _ := strconv.Atoi(c.r.FormValue("page"))
			return append([]object{}, objects[min((number-1)*size, len(objects)):min(number*size, len(objects))]...)
		}
		return s.page(c, objects)
	})
	route("GET", "/pulls/{number}", func(c call) any { return s.versionedPullObject(c, c.pull) })
	route("GET", "/pulls/{number}/files", func(c call) any {
		added := lists.Map(c.pull.Added, func(name string) object { return object{"filename": name, "status": "added", "changes": 1} })
		renamed := lists.Map(c.pull.Renamed, func(name string) object {
			return object{"filename": name, "previous_filename": name + ".old", "status": "renamed"}
		})
		return s.page(c, append(added, renamed...))
	})
	route("GET", "/pulls/{number}/reviews", func(c call) any { return s.page(c, lists.Map(c.pull.reviews, s.reviewObject)) })
	route("POST", "/issues/{number}/comments", s.createComment)
	route("PATCH", "/issues/comments/{id}", s.editComment)
	route("GET", "/commits/{commit}/statuses", s.listNotes("description"))
	route("POST", "/statuses/{commit}", s.addNote)
}

func (s *Server) userObject(u User) object {
	if u == Bot && s.Kind == forge.GitHub {
		return object{"id": u, "login": "github-actions[bot]"}
	}
	return object{"id": u, "login": u.String()}
}

func (s *Server) pullObject(p *Pull) object {
	pull := object{
		"number": p.Number, "user": s.userObject(Author), "state": choose(p.isMerged(), "closed", "open"),
		"merged_at": p.mergedAt, "merge_commit_sha": p.MergeCommit, "base": object{"ref": "main"},
		"head": object{"sha": p.Head, "repo": object{"full_name": choose(p.IsFork, "outsider/swarm", "team/swarm")}},
	}
	if s.Kind == forge.Gitea { // GitHub's lists lack this field
		pull["merged"] = p.isMerged()
	}
	return pull
}

// versionedPullObject omits the merge commit if the request asks for a version of GitHub's API that no longer has it.
func (s *Server) versionedPullObject(c call, p *Pull) object {
	pull := s.pullObject(p)
	if c.r.Header.Get("X-Github-Api-Version") >= "2026-03-10" {
		delete(pull, "merge_commit_sha")
	}
	return pull
}

func (s *Server) commentObject(c *Comment) object {
	return object{
		"id": c.ID, "node_id": fmt.Sprint(c.ID), "body": c.Body, "user": s.userObject(c.User),
		"created_at": c.CreatedAt, "updated_at": c.UpdatedAt,
	}
}

var giteaStates = map[Verdict]string{Approved: "APPROVED", Dismissed: "APPROVED", ChangesRequested: "REQUEST_CHANGES", Commented: "COMMENT"}

func (s *Server) reviewObject(e event) object {
	review := object{"id": e.at.Unix(), "user": s.userObject(e.user), "state": e.verdict, "commit_id": e.commit, "submitted_at": e.at}
	if s.Kind == forge.Gitea {
		review["state"], review["official"], review["dismissed"] = giteaStates[e.verdict], e.user.canWrite(), e.verdict == Dismissed
	}
	return review
}
