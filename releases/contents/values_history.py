"""The commits and authors behind the Helm values that CI sends.

A request stores the `repository` and `commit` of its values, and the `commits` after `authors_since`.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from django.db.models import Q

from catalog.artifacts.commits import validate_commits
from catalog.artifacts.job_source import find_contradicting_commit, may_be_same_repository
from catalog.db.validation import raise_if_errors
from catalog.models import ArtifactVersion, User
from catalog.models.artifact import REPORTED_BY_CI
from releases.contents.author_credits import VALUES, AuthorCredit
from releases.contents.commit_credits import credit_commits, lacks_person
from releases.models import ChangeRequest
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.state_history.reader import find_last_success, select_last_success

VALUES_NAME: Final = "the values file"


class ValuesHistory(NamedTuple):
    """What changed values add to a change."""

    repository: str = ""
    commits: Sequence[Mapping[str, Any]] = ()
    credits: Sequence[AuthorCredit] = ()
    gap: str = ""
    """Why an author may be missing."""
    changed_paths: Sequence[str] | None = None


def clean_values_source(source: Mapping[str, Any] | None, *, by: User) -> dict[str, Any] | None:
    """Return what to store: nothing from a person, or against the job's identity token.

    Raises:
        InvalidInput: a commit is invalid.
    """
    if not source:
        return None
    commits, errors = validate_commits(source.get("commits", ()))
    raise_if_errors({f"values_source.{name}": messages for name, messages in errors.items()})
    fields = {name: source.get(name, "") for name in ("repository", "commit", "authors_since")}
    ids = [fields["commit"], *(row["id"] for row in commits)]
    other = find_contradicting_commit(by, fields["repository"], ids, source.get("tag_object", ""))
    return (
        None
        if by.is_person or other
        else fields | {"commits": commits, "changed_paths": source.get("changed_paths")}
    )


def find_deployed_values_commit(
    environment_id: int, repository: str, *, before: ChangeRequest | None = None
) -> str:
    """Return the commit of the deployed values or, failing that, of their release; or ""."""
    number = before.pk if before and before.deployed_at else None
    state = find_last_success(environment_id, before=number)
    if state is None or state.helm_values_id is None:
        return ""
    states = select_last_success(environment_id).filter(pk__lte=state.pk)
    deployed = ChangeRequest.objects.filter(states__in=states, helm_values__isnull=False)
    deployed = deployed.order_by("-states__pk")
    reported = deployed.filter(values_source__isnull=False, confirmation_ids=[])
    for condition in (Q(helm_values=state.helm_values_id), IS_FULLY_DEPLOYED):
        if source := reported.filter(condition).values_list("values_source", flat=True).first():
            return str(source["commit"])
    builds = ArtifactVersion.objects.filter(
        REPORTED_BY_CI, releases__in=deployed.values("release")[:1], model_version=None
    ).exclude(commit="")
    return next(
        (row.commit for row in builds if may_be_same_repository(row.repository, repository)), ""
    )


def find_values_history(request: ChangeRequest) -> ValuesHistory:
    """Return the history of values that differ from the deployed ones."""
    source = request.values_source
    if not source or not source["commits"]:
        return ValuesHistory(gap="CI changed the Helm values without a new commit")
    commits, gap = source["commits"], ""
    base = find_deployed_values_commit(request.environment_id, source["repository"], before=request)
    ancestors = {source["authors_since"], *(row["id"] for row in commits)} - {source["commit"]}
    if base not in ancestors:
        gap = "the commits of the Helm values do not continue from the deployed values"
    elif unnamed := next(filter(lacks_person, commits), None):
        gap = f"commit {unnamed['id'][:8]} of the Helm values names no person"
    paths = source.get("changed_paths") if base and base == source["authors_since"] else None
    return ValuesHistory(source["repository"], commits, _credit_authors(commits), gap, paths)


def find_original_values_history(rollback: ChangeRequest) -> ValuesHistory:
    """Return the authors of the values that a rollback restores: their committers, or their requester."""
    deployed = rollback.environment.change_requests.exclude(deployed_at=None)
    first = deployed.filter(helm_values=rollback.helm_values_id).order_by("deployed_at").first()
    if first is None:
        return ValuesHistory()
    if source := first.values_source:
        return ValuesHistory(credits=_credit_authors(source["commits"]))
    user = first.requested_by
    author = {"name": user.display_name, "email": user.email}
    return ValuesHistory(
        credits=[AuthorCredit(author, VALUES_NAME, part=VALUES)] if user.is_person else []
    )


def _credit_authors(commits: Sequence[Mapping[str, Any]]) -> list[AuthorCredit]:
    return list(credit_commits(commits, VALUES_NAME, VALUES))
