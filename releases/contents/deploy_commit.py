"""The commit whose scripts a pipeline's deployment job runs.

It is the release's commit. If the release has none or several, the request names one.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from django.db.models import QuerySet

from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion
from releases.models import ChangeRequest
from releases.state_history.reader import find_last_success

_FULL_HASH: Final = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")


def get_deploy_commit(request: ChangeRequest) -> str:
    """Return the commit, or an empty string if none is known."""
    return request.commit or next(
        iter(_list_release_commits(request) or _list_earlier_deploy_commits(request)), ""
    )


def choose_deploy_commit(request: ChangeRequest) -> str:
    """Return the value of a new request's ``commit``.

    Raises:
        InvalidInput: the requester named a commit that the job must not run.
    """
    own, named = _list_release_commits(request), request.commit.lower()
    if named and own:
        named = next((commit for commit in own if commit.startswith(named)), "")
        if not named:
            commits = ", ".join(commit[:12] for commit in own)
            raise InvalidInput.for_field(
                "commit", f"Name a commit that the release was built from: {commits}."
            )
    elif named and not _FULL_HASH.fullmatch(named):
        raise InvalidInput.for_field("commit", "Enter the full commit hash.")
    if named or len(own) == 1:
        return named
    elsewhere = _list_named(request.release.change_requests.all())
    if own:
        return next(iter(elsewhere), own[0])
    here = _list_named(request.environment.change_requests.all())
    return next(chain(_list_earlier_deploy_commits(request), elsewhere, here), "")


def is_new_deploy_commit(request: ChangeRequest) -> bool:
    """Return whether the request names a commit that neither built the release nor is in use here."""
    here = _list_named(request.environment.change_requests.all())
    return request.commit not in chain(
        _list_release_commits(request), _list_earlier_deploy_commits(request), here
    )


def select_builds(versions: Iterable[ArtifactVersion]) -> list[ArtifactVersion]:
    """Return those whose commit a job can run from, newest first."""
    return list(
        _get_builds().filter(pk__in=[row.pk for row in versions]).select_related("artifact")
    )


def _list_release_commits(request: ChangeRequest) -> list[str]:
    """Return the commits, newest build first."""
    return list(
        dict.fromkeys(
            _get_builds().filter(releases=request.release_id).values_list("commit", flat=True)
        )
    )


def _list_earlier_deploy_commits(request: ChangeRequest) -> Iterator[str]:
    """Yield the commit that deployed this release here before, and the deployed commit."""
    requests = request.environment.change_requests.all()
    yield from _list_named(requests.filter(release=request.release_id))
    state = find_last_success(request.environment_id)
    if state and state.commit:
        yield state.commit


def _get_builds() -> QuerySet[ArtifactVersion]:
    """The commit of a model in a registry has its training code, not its deployment scripts."""
    return ArtifactVersion.objects.filter(model_version=None).exclude(commit="").order_by("-pk")


def _list_named(requests: QuerySet[ChangeRequest]) -> Iterable[str]:
    """Return the commit of the last deployed request that names one, if any."""
    named = requests.exclude(commit="").exclude(deployed_at=None)
    return named.order_by("-deployed_at").values_list("commit", flat=True)[:1]
