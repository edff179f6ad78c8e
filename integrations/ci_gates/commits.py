"""Check that a run deploys a commit of the change request that it names."""

from collections.abc import Sequence
from typing import Final
from urllib.parse import urlsplit

from catalog.models import ArtifactVersion
from integrations.ci_gates.models import GateRequest
from releases.contents.commits import build_repository_url
from releases.context.change import ChangeContext
from releases.models import ChangeRequest
from releases.policy.baselines.effective import get_evaluated_policy
from releases.states import APPROVED_STATES, STARTED_STATES

MIN_SHORT_SHA_LENGTH: Final = 7


def describe_commit_mismatch(gate_request: GateRequest, request: ChangeRequest) -> str:
    """Return why the run's commit does not belong to the request; empty if it does.

    A run in a repository that built nothing in the release, such as a GitOps repository, has no commit to
    compare. If either repository is unknown, the commits are compared.
    """
    if not gate_request.commit:
        return ""
    if request.commit and not _is_same_commit(gate_request.commit, request.commit):
        return (
            f"This run deploys commit {gate_request.commit[:12]}, but {request.label} names "
            f"{request.commit[:12]}. Run gatehouse checkout {request.label} first."
        )
    repository = _normalize_repository_url(gate_request.repository)
    versions = list(request.release.artifact_versions.exclude(commit=""))
    sources = [
        row
        for row in versions
        if not repository or _normalize_repository_url(row.repository) in {"", repository}
    ]
    matches = [row for row in sources if _is_same_commit(gate_request.commit, row.commit)]
    if matches:
        return _describe_unseen_claim(request, matches)
    if request.commit or not sources:
        return ""
    commits = {row.commit for row in sources}
    expected = ", ".join(sorted(commit[:12] for commit in commits))
    hint = "" if repository else " If the run belongs to another repository, send `repository`."
    return (
        f"This run deploys commit {gate_request.commit[:12]}, but {request.label} was built from {expected}. "
        f"Run the job on the release's commit, or submit a change request for this one.{hint}"
    )


def _describe_unseen_claim(request: ChangeRequest, matches: Sequence[ArtifactVersion]) -> str:
    """A commit that a person typed counts in a protected environment only if approvers saw it there."""
    is_approved = request.state in {*APPROVED_STATES, *STARTED_STATES} or request.deployed_at
    if not is_approved or not request.environment.protected:
        return ""
    approvers = {row["username"] for rule in request.rules for row in rule["signed_by"]}
    claims = [
        claim
        for claim in ChangeContext(request).people.get_unseen_claims(matches)
        if approvers <= {claim.person.username}
    ]
    if {claim.version for claim in claims} != set(matches):
        return ""
    policy = get_evaluated_policy(request)
    if policy is None or not policy.has_approval_rules:
        return ""
    return (
        f"Only {claims[0].version} names commit {claims[0].version.commit[:12]}, but it was registered "
        f"{claims[0].method} and nobody else has approved that. Register a version of this commit from CI."
    )


def _normalize_repository_url(repository: str) -> str:
    """Return host and path, which the HTTPS and SSH URLs of a repository share; empty if invalid."""
    try:
        url = urlsplit(build_repository_url(repository).lower())
    except ValueError:
        return ""
    return f"{url.hostname}{url.path}" if url.hostname else ""


def _is_same_commit(first: str, second: str) -> bool:
    short, long = sorted((first.lower(), second.lower()), key=len)
    return short == long or (len(short) >= MIN_SHORT_SHA_LENGTH and long.startswith(short))
