"""Fetch a repository's comparisons for the open change requests."""

from collections.abc import Iterator

import structlog
from django.utils import timezone

from catalog.models import ArtifactVersion
from deployments.running import what_runs
from integrations.calling import Away, load_secret
from integrations.forges.calls import Calls, Missing
from integrations.forges.comparing import read
from integrations.forges.models import Comparison, Repository
from integrations.forges.registry import known_forges
from integrations.forges.secrets import token_ref
from integrations.forges.steps import steps_of
from releases.brought import TRAINED
from releases.models import ChangeRequest, ReleaseItem

log = structlog.get_logger(__name__)


def look(pk: int) -> None:
    """Fetch the missing comparisons. Stored ones are never fetched again."""
    repository = Repository.take(pk)
    if repository is None:
        return
    failure: Away | None = None
    try:
        _look(repository)
        repository.looked_at = timezone.now()
        repository.save(update_fields=["looked_at"])
    except Away as error:
        failure = error
        log.warning("forge_waits", repository=str(repository), why=error.sentence)
    repository.give_back(failure)


def calls_to(repository: Repository) -> Calls:
    """Return an API client for the repository, with its token if it has one.

    Raises:
        TransientError: the token cannot be read.
    """
    provider = known_forges()[repository.forge]
    token = load_secret(token_ref(repository)) if repository.secret else ""
    if not token.isascii() or not token.isprintable():
        raise Away(
            f"The secret {repository.secret} is not a valid token. It must be one line of ASCII."
        )
    return Calls(provider.title, provider.home(repository.address), provider.headers(token))


def _look(repository: Repository) -> None:
    provider, client = known_forges()[repository.forge], calls_to(repository)
    try:
        if repository.looked_at is None:
            client.get()  # check access at once, so that a new repository shows its status
        for base, head in _wanted(repository):
            result = read(provider, client, base=base, head=head, tickets=repository.tickets)
            if client.has_moved:
                moved = f"{repository} has moved to a new URL at {provider.title}."
                result.missing = f"{moved} {result.missing}".strip()
            Comparison.objects.update_or_create(
                repository=repository, base=base, head=head, defaults=vars(result)
            )
    except Missing as error:
        hint = (
            "is not readable with the token"
            if repository.secret
            else "is private and needs a token"
        )
        raise Away(
            f"Cannot find {repository} at {provider.title}. The repository {hint}, or it has moved."
        ) from error


def _wanted(repository: Repository) -> Iterator[tuple[str, str]]:
    """Yield the distinct commit pairs of open change requests that are not compared yet."""
    requests = ChangeRequest.objects.open().filter(project=repository.project_id)
    open_requests = list(requests.select_related("environment").order_by("-number"))
    deployed_ids = {
        environment.pk: {
            name: deployed.version_id for name, deployed in live_state.by_artifact.items()
        }
        for environment, live_state in what_runs({request.environment for request in open_requests})
    }
    built = _built(open_requests)
    steps = steps_of(
        (
            (version, deployed_ids[request.environment_id].get(version.artifact.name))
            for request in open_requests
            for version in built.get(request.release_id, ())
        ),
        list(repository.project.repositories.standing()),
    )
    ranges = dict.fromkeys(
        (step.base, step.head) for step in steps if step.repository == repository
    )
    compared = set(repository.comparisons.values_list("base", "head"))
    yield from (step for step in ranges if step not in compared)


def _built(requests: list[ChangeRequest]) -> dict[int, list[ArtifactVersion]]:
    """Return each release's artifact versions that are built from source code."""
    by_release: dict[int, list[ArtifactVersion]] = {}
    items = ReleaseItem.objects.filter(release__in={request.release_id for request in requests})
    for item in items.select_related("artifact_version__artifact"):
        if item.artifact_version.artifact.kind not in TRAINED:
            by_release.setdefault(item.release_id, []).append(item.artifact_version)
    return by_release
