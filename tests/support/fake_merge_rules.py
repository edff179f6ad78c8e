"""Branch protection and merging for the simulated GitHub and GitLab.

GitHub follows its GraphQL schema and its REST API description (``pulls/merge``, ``repos/get-branch``,
``repos/get-branch-rules``). GitLab follows ``lib/api/merge_requests.rb`` and the merge statuses in
``doc/api/merge_requests.md``.
"""

from dataclasses import dataclass, field
from typing import Any

APPROVAL = "gatehouse/approval"
_GITHUB_STATES = {"conflict": "DIRTY", "behind": "BEHIND", "checking": "UNKNOWN", "": "CLEAN"}
_GITLAB_STATES = {
    "checks": "ci_must_pass",
    "review": "not_approved",
    "behind": "need_rebase",
    "draft": "draft_status",
    "conversation": "discussions_not_resolved",
    "": "mergeable",
}


@dataclass
class MergeRules:
    """The settings of the repository and of its branch main.

    Attributes:
        check_runs: the conclusions of other checks, by name.
        problem: conflict, behind, checking, draft or conversation.
        may_bypass: on GitHub, the token merges whatever the rules say.
        is_exempt: GitHub also reports the pull request to this token as mergeable.
        is_ruleset: GitHub has the rules in a ruleset, and not in a branch protection rule.
        reads_check_runs: false for a fine-grained personal access token.
        merges: the fields of each accepted merge request.
    """

    forge: Any
    required_checks: list[str] = field(default_factory=lambda: [APPROVAL])
    check_runs: dict[str, str | None] = field(default_factory=dict)
    required_reviews: int = 0
    approvals: int = 0
    problem: str = ""
    methods: tuple[str, ...] = ("merge", "squash", "rebase")
    has_queue: bool = False
    restricts_updates: bool = False
    may_merge: bool = True
    may_bypass: bool = False
    is_exempt: bool = False
    is_ruleset: bool = False
    reads_check_runs: bool = True
    merges: list[dict] = field(default_factory=list)

    def handle(self, method, path, fields, *, is_github):
        """Return the status and the content, or None for a request about something else."""
        if path.endswith("/merge"):
            assert method == "PUT"
            pull = self.forge.pulls[int(path.split("/")[2]) - 1]
            return (self._merge_on_github if is_github else self._merge_on_gitlab)(pull, fields)
        if not is_github:
            squash = "always" if self.methods == ("squash",) else "default_off"
            project = {"squash_option": squash, "merge_trains_enabled": self.has_queue}
            project["only_allow_merge_if_pipeline_succeeds"] = bool(self.required_checks)
            return None if path else (200, project)
        responses = {
            "/api/graphql": lambda: self._query(fields["variables"]),
            "/branches/main": self._describe_branch,
            "/rules/branches/main": self._list_rules,
        }
        return (200, responses[path]()) if path in responses else None

    def get_gitlab_status(self, pull):
        problem = self._find_problem(pull)
        return _GITLAB_STATES.get(problem, problem) if pull.state == "open" else "not_open"

    def _get_results(self, pull):
        status = self.forge.statuses.get(self.forge.get_head(pull))
        return self.check_runs | ({APPROVAL: status.upper()} if status else {})

    def _find_problem(self, pull):
        if self.problem:
            return self.problem
        if self.approvals < self.required_reviews:
            return "review"
        results = self._get_results(pull)
        return "checks" if any(results.get(n) != "SUCCESS" for n in self.required_checks) else ""

    def _accept(self, pull, fields):
        self.merges.append(fields)
        return self.forge.merge(pull)

    def _merge_on_gitlab(self, pull, fields):
        assert fields.keys() <= {"sha", "squash"}, "Nothing may schedule or force the merge."
        if not self.may_merge:
            return 401, {"message": "401 Unauthorized"}
        if fields.get("sha", pull.head) != self.forge.get_head(pull):
            return 409, {"message": f"SHA does not match HEAD of source branch: {pull.head}"}
        if self.get_gitlab_status(pull) != "mergeable":
            return 405, {"message": "405 Method Not Allowed"}
        if self.methods == ("squash",) and not fields.get("squash"):
            return 422, {"message": "Branch cannot be merged"}
        self._accept(pull, fields)
        return 200, {"iid": pull.number, "state": "merged"}

    def _merge_on_github(self, pull, fields):
        if not self.may_merge:
            return 403, {"message": "Resource not accessible by personal access token"}
        if pull.state != "open" or self.problem in {"conflict", "draft"}:
            return 405, {"message": "Pull Request is not mergeable"}
        if fields.get("sha", pull.head) != self.forge.get_head(pull):
            return 409, {"message": "Head branch was modified. Review and try the merge again."}
        is_unmet = self._find_problem(pull) or self.has_queue
        if is_unmet and not (self.may_bypass or self.is_exempt):
            return 405, {"message": "Repository rule violations found"}
        if fields.get("merge_method", "merge") not in self.methods:
            return 405, {"message": "This merge method is not allowed on this repository."}
        return 200, {"sha": self._accept(pull, fields), "merged": True}

    def _describe_branch(self):
        checks = [] if self.is_ruleset else self.required_checks
        required = {"enforcement_level": "non_admins" if checks else "off", "contexts": checks}
        return {"name": "main", "protection": {"required_status_checks": required}}

    def _list_rules(self):
        checks = [{"context": name} for name in self.required_checks]
        reviews = {
            "required_approving_review_count": self.required_reviews,
            "allowed_merge_methods": self.methods,
        }
        rules = [
            {"type": "required_status_checks", "parameters": {"required_status_checks": checks}},
            {"type": "pull_request", "parameters": reviews},
        ]
        if self.restricts_updates:
            return [{"type": "update"}]
        return rules if self.is_ruleset else []

    def _query(self, variables):
        assert (variables["owner"], variables["name"]) == ("acme", "deploy")
        if "number" in variables:
            pull = self._describe_pull(self.forge.pulls[variables["number"] - 1])
            return {"data": {"repository": {"pullRequest": pull}}}
        names = {"merge": "mergeCommit", "squash": "squashMerge", "rebase": "rebaseMerge"}
        repository = {
            f"{name}Allowed": self.is_ruleset or method in self.methods
            for method, name in names.items()
        }
        queue = {"id": "MQ_1"} if self.has_queue else None
        return {"data": {"repository": repository | {"mergeQueue": queue}}}

    def _describe_pull(self, pull):
        problem = "" if self.is_exempt else self._find_problem(pull)
        nodes = []
        for name, result in self._get_results(pull).items():
            if name == APPROVAL:
                nodes.append({"context": name, "state": result})
            else:
                run = {"name": name, "conclusion": result}
                nodes.append(run if self.reads_check_runs else None)
        rollup = {"contexts": {"pageInfo": {"hasNextPage": False}, "nodes": nodes}}
        return {
            "headRefOid": self.forge.get_head(pull),
            "isDraft": self.problem == "draft",
            "mergeStateStatus": _GITHUB_STATES.get(problem, "BLOCKED"),
            "reviewDecision": "REVIEW_REQUIRED" if problem == "review" else None,
            "latestOpinionatedReviews": {"nodes": [{"state": "APPROVED"}] * self.approvals},
            "commits": {"nodes": [{"commit": {"statusCheckRollup": rollup}}]},
        }
