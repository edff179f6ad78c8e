"""Merge on GitHub, whose merge request silently bypasses every rule that the token may bypass.

So the rules are checked first. ``mergeStateStatus`` can depend on who asks, so the required checks and
reviews are compared too. No request needs the Administration permission.

Sources: the GraphQL schema (``PullRequest``, ``MergeStateStatus``, ``RequirableByPullRequest``), and
the REST API description (``pulls/merge``, ``repos/get-branch``, ``repos/get-branch-rules``).
"""

from http import HTTPStatus
from itertools import count
from typing import Any, Final
from urllib.parse import quote

from common.github import get_github_api_url
from deployments.executors.gitops.forges import ForgeRejected, PullRequest
from deployments.executors.gitops.merging.base import (
    MergeBlocked,
    Merger,
    Obstacle,
    explain_rejection,
    list_names,
)
from deployments.executors.gitops.object_fields import get_field, get_list, get_mapping, get_text
from deployments.executors.port import TransientError

_REPOSITORY_QUERY: Final = """
query($owner: String!, $name: String!, $branch: String!) {
  repository(owner: $owner, name: $name) {
    squashMergeAllowed rebaseMergeAllowed mergeCommitAllowed
    mergeQueue(branch: $branch) { id }
  }
}"""
_PULL_REQUEST_QUERY: Final = """
query($owner: String!, $name: String!, $number: Int!) {
  repository(owner: $owner, name: $name) {
    pullRequest(number: $number) {
      headRefOid isDraft mergeStateStatus reviewDecision
      latestOpinionatedReviews(first: 100, writersOnly: true) { nodes { state } }
      commits(last: 1) { nodes { commit { statusCheckRollup { contexts(first: 100) {
        pageInfo { hasNextPage }
        nodes {
          ... on CheckRun { name conclusion }
          ... on StatusContext { context state }
        }
      } } } } }
    }
  }
}"""
_METHODS: Final = {
    "squash": "squashMergeAllowed",
    "rebase": "rebaseMergeAllowed",
    "merge": "mergeCommitAllowed",
}
"""In the order of preference. The first two also meet a rule that requires a linear history."""
_MERGEABLE_STATES: Final = {"CLEAN", "HAS_HOOKS", "UNSTABLE"}
"""UNSTABLE means that a check which is not required has not passed."""
_STATE_OBSTACLES: Final = {
    "UNKNOWN": Obstacle.CHECKING,
    "DIRTY": Obstacle.CONFLICT,
    "BEHIND": Obstacle.BEHIND,
}
_PASSED: Final = {"SUCCESS", "NEUTRAL", "SKIPPED"}
_PAGE_SIZE: Final = 100


class GitHubMerger(Merger):
    """Follows both branch protection rules and rulesets."""

    def check_repository(self) -> None:
        self._choose_method(self._read_rules())

    def prepare(self, pull: PullRequest) -> dict[str, Any]:
        state = get_mapping(self._query(_PULL_REQUEST_QUERY, number=pull.number), "pullRequest")
        _check_state(pull, state)
        rules = self._read_rules()
        _check_approvals(state, rules)
        if unmet := _find_unmet_checks(state, self._read_required_checks(rules)):
            raise MergeBlocked(Obstacle.CHECKS, list_names(unmet))
        method = self._choose_method(rules)
        if state.get("mergeStateStatus") not in _MERGEABLE_STATES:
            raise MergeBlocked(
                Obstacle.RULE, "such as a check, resolved conversations or signed commits"
            )
        return {"sha": pull.head, "merge_method": method}

    def merge(self, pull: PullRequest, fields: dict[str, Any]) -> None:
        try:
            self.forge.send("PUT", f"/pulls/{pull.number}/merge", fields)
        except ForgeRejected as rejected:
            raise explain_rejection(rejected) from rejected

    def _choose_method(self, rules: list[Any]) -> str:
        repository = self._query(_REPOSITORY_QUERY, branch=self.branch)
        if repository.get("mergeQueue") or _get_parameters(rules, "merge_queue"):
            raise MergeBlocked(Obstacle.QUEUE)
        if _get_parameters(rules, "update"):  # "Restrict updates" allows only a bypass
            raise MergeBlocked(Obstacle.RESTRICTED)
        methods = [method for method, setting in _METHODS.items() if repository.get(setting)]
        for parameters in _get_parameters(rules, "pull_request"):
            if allowed := get_list(parameters, "allowed_merge_methods"):
                methods = [method for method in methods if method in allowed]
        if _get_parameters(rules, "required_linear_history"):
            methods = [method for method in methods if method != "merge"]
        if not methods:
            raise MergeBlocked(Obstacle.METHOD)
        return methods[0]

    def _read_rules(self) -> list[Any]:
        """Return the rules of the branch's rulesets. Some plans and servers have no rulesets."""
        rules: list[Any] = []
        for page in count(1):
            path = f"/rules/branches/{quote(self.branch)}?per_page={_PAGE_SIZE}&page={page}"
            try:
                rules += self.forge.call("GET", path)
            except ForgeRejected as rejected:
                if rejected.status not in {HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND}:
                    raise
            if len(rules) < page * _PAGE_SIZE:
                break
        return rules

    def _read_required_checks(self, rules: list[Any]) -> set[str]:
        branch = self.forge.call("GET", f"/branches/{quote(self.branch)}")
        protection = get_mapping(branch, "protection", "required_status_checks")
        names: set[str] = set()
        if protection.get("enforcement_level") != "off":
            names.update(map(str, get_list(protection, "contexts")))
        for parameters in _get_parameters(rules, "required_status_checks"):
            checks = get_list(parameters, "required_status_checks")
            names.update(get_text(check, "context") for check in checks)
        return names

    def _query(self, query: str, **variables: Any) -> dict[str, Any]:
        """Return the repository. GitHub leaves out the fields that the token may not read."""
        owner, _, name = self.forge.path.partition("/")
        fields = {"query": query, "variables": {"owner": owner, "name": name, **variables}}
        root = get_github_api_url(self.forge.origin).removesuffix("/v3")
        response = self.forge.call("POST", "/graphql", fields, root=root)
        if repository := get_mapping(response, "data", "repository"):
            return repository
        errors = " ".join(get_text(error, "message") for error in get_list(response, "errors"))
        raise TransientError(f"GitHub did not return the repository's merge rules. {errors[:200]}")


def _check_state(pull: PullRequest, state: dict[str, Any]) -> None:
    if state.get("headRefOid") != pull.head:
        raise MergeBlocked(Obstacle.CHECKING)
    if state.get("isDraft"):
        raise MergeBlocked(Obstacle.DRAFT)
    if obstacle := _STATE_OBSTACLES.get(get_text(state, "mergeStateStatus")):
        raise MergeBlocked(obstacle)
    if state.get("reviewDecision") in {"REVIEW_REQUIRED", "CHANGES_REQUESTED"}:
        raise MergeBlocked(Obstacle.REVIEW)


def _check_approvals(state: dict[str, Any], rules: list[Any]) -> None:
    reviews = get_list(state, "latestOpinionatedReviews", "nodes")
    approvals = sum(get_text(review, "state") == "APPROVED" for review in reviews)
    for parameters in _get_parameters(rules, "pull_request"):
        if approvals < parameters.get("required_approving_review_count", 0):
            raise MergeBlocked(Obstacle.REVIEW)


def _find_unmet_checks(state: dict[str, Any], required: set[str]) -> set[str]:
    """A fine-grained token cannot read check runs. GitHub's own state then decides about those."""
    commit = next(iter(get_list(state, "commits", "nodes")), None)
    contexts = get_mapping(commit, "commit", "statusCheckRollup", "contexts")
    nodes = get_list(contexts, "nodes")
    reported, passed = set(), set()
    for node in filter(None, nodes):
        name = node.get("name") or node.get("context")
        reported.add(name)
        if (node.get("conclusion") or node.get("state")) in _PASSED:
            passed.add(name)
    is_partial = None in nodes or get_field(contexts, "pageInfo", "hasNextPage")
    return (required & reported if is_partial else required) - passed


def _get_parameters(rules: list[Any], kind: str) -> list[dict[str, Any]]:
    return [get_mapping(rule, "parameters") for rule in rules if get_text(rule, "type") == kind]
