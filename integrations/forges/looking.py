"""Ask one repository's forge about the change requests that are open."""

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
    """Compare what is new. What was compared once is not asked again."""
    repository = Repository.take(pk)
    if repository is None:
        return
    trouble: Away | None = None
    try:
        _look(repository)
        repository.looked_at = timezone.now()
        repository.save(update_fields=["looked_at"])
    except Away as away:
        trouble = away
        log.warning("forge_waits", repository=str(repository), why=away.sentence)
    repository.give_back(trouble)


def calls_to(repository: Repository) -> Calls:
    """Return what asks its forge, with the token if one is named.

    Raises:
        Away: the token cannot be read.
    """
    forge = known_forges()[repository.forge]
    token = load_secret(token_ref(repository)) if repository.secret else ""
    if not token.isascii() or not token.isprintable():
        raise Away(f"{repository.secret} holds no token: it must be one line of ASCII.")
    return Calls(forge.title, forge.home(repository.address), forge.headers(token))


def _look(repository: Repository) -> None:
    forge, calls = known_forges()[repository.forge], calls_to(repository)
    try:
        if repository.looked_at is None:
            calls.get()  # so that whoever named it learns at once whether it can be read
        for base, head in _wanted(repository):
            answer = read(forge, calls, base=base, head=head, tickets=repository.tickets)
            if calls.has_moved:
                moved = f"{repository} has another address at {forge.title} now."
                answer.missing = f"{moved} {answer.missing}".strip()
            Comparison.objects.update_or_create(
                repository=repository, base=base, head=head, defaults=vars(answer)
            )
    except Missing as missing:
        hint = (
            "may not be read with its token"
            if repository.secret
            else "is private and needs a token"
        )
        raise Away(
            f"{forge.title} shows no repository {repository}: it {hint}, or has another address now."
        ) from missing


def _wanted(repository: Repository) -> Iterator[tuple[str, str]]:
    """Yield the steps of open change requests that were not compared yet, each once."""
    requests = ChangeRequest.objects.open().filter(project=repository.project_id)
    asked = list(requests.select_related("environment").order_by("-number"))
    there = {
        environment.pk: {name: each.version_id for name, each in runs.by_artifact.items()}
        for environment, runs in what_runs({each.environment for each in asked})
    }
    built = _built(asked)
    steps = steps_of(
        (
            (version, there[each.environment_id].get(version.artifact.name))
            for each in asked
            for version in built.get(each.release_id, ())
        ),
        list(repository.project.repositories.standing()),
    )
    ours = dict.fromkeys((each.base, each.head) for each in steps if each.repository == repository)
    known = set(repository.comparisons.values_list("base", "head"))
    yield from (step for step in ours if step not in known)


def _built(requests: list[ChangeRequest]) -> dict[int, list[ArtifactVersion]]:
    """Return what is built from commits in each release."""
    found: dict[int, list[ArtifactVersion]] = {}
    items = ReleaseItem.objects.filter(release__in={each.release_id for each in requests})
    for item in items.select_related("artifact_version__artifact"):
        if item.artifact_version.artifact.kind not in TRAINED:
            found.setdefault(item.release_id, []).append(item.artifact_version)
    return found
