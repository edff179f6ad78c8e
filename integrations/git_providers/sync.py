"""Fetch a repository's comparisons and reviews for the open change requests."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Final

import structlog
from django.utils import timezone

from catalog.models import ArtifactVersion
from catalog.secrets.expiry import record_observed_expiry
from catalog.secrets.stored import find_stored_secret
from common.credential_expiry import EXPIRY_YEARS, SHORT_LIFETIME
from deployments.live_state.deployed_versions import get_deployed_states
from integrations.git_providers.agent_commits import attribute_agent_commits
from integrations.git_providers.client import RepositoryClient, ResourceNotFound
from integrations.git_providers.commit_ranges import ArtifactCommitRange, get_commit_ranges
from integrations.git_providers.comparison import compare_commits
from integrations.git_providers.models import Comparison, Repository
from integrations.git_providers.recorded_commits import read_recorded_commits
from integrations.git_providers.registry import get_git_providers
from integrations.git_providers.reviews.sync import (
    check_connection,
    reevaluate_waiting_requests,
    sync_reviews,
)
from integrations.git_providers.secrets import get_api_url, get_token_secret_ref
from integrations.github_app.access import find_assignment, use_repository_token
from integrations.outbound.client import TransientError, load_secret
from releases.contents.commits import get_commits_between
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.models import ChangeRequest, ReleaseItem

_APP_PERMISSIONS: Final = {"contents": "read", "issues": "read", "pull_requests": "read"}

log = structlog.get_logger(__name__)


def sync_repository(pk: int) -> None:
    """Fetch the missing comparisons. Stored ones are never fetched again."""
    repository = Repository.acquire_lease(pk)
    if repository is None:
        return
    failure: TransientError | None = None
    try:
        with _use_app_token(repository) as token:
            client = build_repository_client(repository, app_token=token)
            # Comparisons come first: a reviewed change can deploy at once, and is then no longer open.
            _fetch_comparisons(repository, client)
            sync_reviews(repository, client)
            read_recorded_commits(repository, client)
        repository.looked_at = timezone.now()
        repository.save(update_fields=["looked_at"])
    except TransientError as error:
        failure = error
        log.warning("forge_waits", repository=str(repository), why=error.message)
    repository.release_lease(failure)
    reevaluate_waiting_requests(repository)


def _use_app_token(repository: Repository) -> AbstractContextManager[str]:
    """Provide the GitHub App's token if the repository has none and is assigned to the project."""
    api_url = get_api_url(repository)
    assignment = None if repository.secret else find_assignment(repository.project_id, api_url)
    return use_repository_token(assignment, _APP_PERMISSIONS) if assignment else nullcontext("")


def build_repository_client(repository: Repository, *, app_token: str = "") -> RepositoryClient:
    """Return an API client for the repository, with its token if it has one.

    Raises:
        TransientError: the token cannot be read.
    """
    provider = get_git_providers()[repository.forge]
    token = load_secret(get_token_secret_ref(repository)) if repository.secret else app_token
    if not token.isascii() or not token.isprintable():
        raise TransientError(
            f"The secret {repository.secret} is not a valid token. It must be one line of ASCII."
        )
    return RepositoryClient(provider.title, get_api_url(repository), provider.get_headers(token))


def _fetch_comparisons(repository: Repository, client: RepositoryClient) -> None:
    provider = get_git_providers()[repository.forge]
    try:
        check_connection(repository, client)
        _record_token_expiry(repository, client)
        attribute_agent_commits(repository, provider, client)
        for step in _get_missing_ranges(repository):
            comparison = repository.comparisons.filter(base=step.base, head=step.head).first()
            if comparison is None:
                result = compare_commits(
                    provider, client, base=step.base, head=step.head, tickets=repository.tickets
                )
                if client.has_moved:
                    moved = f"{repository} has moved to a new URL at {provider.title}."
                    result.missing = f"{moved} {result.missing}".strip()
                comparison, _ = Comparison.objects.update_or_create(
                    repository=repository, base=step.base, head=step.head, defaults=vars(result)
                )
            if step.paths:
                reported = get_commits_between([(step.version, step.deployed_id)])
                limited = compare_commits(
                    provider,
                    client,
                    base=step.base,
                    head=step.head,
                    tickets=repository.tickets,
                    paths=step.paths,
                    reported=[commit.id for commit in (*reported.new, *reported.taken_back)],
                )
                comparison.by_paths[step.paths_key] = vars(limited)
                comparison.save(update_fields=["by_paths"])
    except ResourceNotFound as error:
        hint = (
            "is not readable with the token"
            if repository.secret
            else "is private and needs a token"
        )
        raise TransientError(
            f"Cannot find {repository} at {provider.title}. The repository {hint}, or it has moved."
        ) from error


def _record_token_expiry(repository: Repository, client: RepositoryClient) -> None:
    expires_at = client.token_expires_at
    if not (repository.secret and expires_at) or expires_at < timezone.now() + SHORT_LIFETIME:
        return
    if expires_at.year not in EXPIRY_YEARS:
        return
    secret = find_stored_secret(get_token_secret_ref(repository))
    if secret and secret.expires_at != expires_at and secret.updated_at < client.created_at:
        record_observed_expiry(secret, expires_at)


def _get_missing_ranges(repository: Repository) -> Iterator[ArtifactCommitRange]:
    """Yield the distinct commit ranges of open change requests that are not compared yet."""
    requests = ChangeRequest.objects.open().filter(project=repository.project_id)
    open_requests = list(requests.select_related("environment").order_by("-number"))
    deployed_ids = {
        environment.pk: {
            name: deployed.version_id for name, deployed in live_state.by_artifact.items()
        }
        for environment, live_state in get_deployed_states(
            {request.environment for request in open_requests}
        )
    }
    built = _get_built_versions(open_requests)
    steps = get_commit_ranges(
        (
            (version, deployed_ids[request.environment_id].get(version.artifact.name))
            for request in open_requests
            for version in built.get(request.release_id, ())
        ),
        list(repository.project.repositories.active()),
    )
    ranges = {
        (step.base, step.head, step.paths_key): step
        for step in steps
        if step.repository == repository
    }
    stored = repository.comparisons.filter(head__in={head for _, head, _ in ranges})
    compared = {
        (base, head, key)
        for base, head, by_paths in stored.values_list("base", "head", "by_paths")
        for key in ("", *by_paths)
    }
    yield from (step for key, step in ranges.items() if key not in compared)


def _get_built_versions(requests: list[ChangeRequest]) -> dict[int, list[ArtifactVersion]]:
    """Return each release's artifact versions that are built from source code."""
    by_release: dict[int, list[ArtifactVersion]] = {}
    items = ReleaseItem.objects.filter(release__in={request.release_id for request in requests})
    for item in items.select_related("artifact_version__artifact"):
        if item.artifact_version.artifact.kind not in NON_CUMULATIVE_KINDS:
            by_release.setdefault(item.release_id, []).append(item.artifact_version)
    return by_release
