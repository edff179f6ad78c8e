"""What runs where: what the portal last carried out with success, artifact by artifact.

A release that does not contain an artifact leaves its workload alone, so an environment runs the newest
version of each artifact that was put there, which may come from several releases of any age. A deployment
of which nothing is left is marked (``Deployment.replaced_by``), so a long history costs nothing.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from catalog.models import ArtifactKind, Environment
from catalog.statement import rows_of
from deployments.status.verification import MODEL_VERIFICATION_SQL, Verification

LEFT_IN_DOUBT: Final = """(bad.state IN ('failed', 'errored') AND EXISTS (
    SELECT FROM deployments_deploymentstep s
    WHERE s.deployment_id = bad.id AND CASE bad.state
        WHEN 'errored' THEN s.verb <> 'plan' AND s.state IN ('done', 'failed')
        -- Skipped when the cluster could not even be asked.
        ELSE s.verb = 'put_back' AND s.state IN ('failed', 'skipped')
    END
))"""
"""Of a deployment called ``bad``: whether nobody can tell what it left behind."""

_STILL_THERE: Final = f"""
SELECT d.id, d.environment_id, d.finished_at, d.change_request_id, r.version, r.id, r.content_digest,
    EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.state = 'done'
    ),
    EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.state = 'done'
          AND s.record -> 'artifacts' ? a.name
    ),
    a.kind <> 'image' AND EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.record ? 'artifacts'
    ) AND NOT EXISTS (
        SELECT FROM deployments_deploymentstep s
        WHERE s.deployment_id = d.id AND s.verb = 'verify' AND s.record -> 'artifacts' ? a.name
    ),
    a.name, a.kind, v.version, v.id, v.digest, d.state = 'succeeded',
    ARRAY(
        SELECT b.digest FROM catalog_bar b
        WHERE b.lifted_at IS NULL AND b.digest IN (v.digest, r.content_digest)
          AND (b.everywhere OR b.project_id = r.project_id)
    ),
    {MODEL_VERIFICATION_SQL}, v.uri
FROM unnest(%(environments)s::bigint[]) AS place (id)
CROSS JOIN LATERAL (
    SELECT * FROM (
        SELECT * FROM deployments_deployment WHERE environment_id = place.id AND replaced_by IS NULL
        UNION ALL
        SELECT * FROM deployments_deployment
        WHERE environment_id = place.id AND replaced_by >= %(before)s::bigint
    ) bad
    WHERE bad.id < %(before)s::bigint AND (bad.state = 'succeeded' OR {LEFT_IN_DOUBT})
    OFFSET 0
) d
JOIN releases_changerequest cr ON cr.number = d.change_request_id
JOIN releases_release r ON r.id = cr.release_id
LEFT JOIN releases_releaseitem i ON i.release_id = r.id
LEFT JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
LEFT JOIN catalog_artifact a ON a.id = v.artifact_id
ORDER BY d.environment_id, d.id DESC, a.name
"""  # noqa: S608 -- composed of constants

_AFTER_ALL: Final = 2**63 - 1
"""No deployment has a higher id."""

_NEWEST: Final = """
SELECT place.id, newest.version, (
    SELECT count(*) FROM models_registry_finding f
    WHERE f.environment_id = place.id AND f.state = 'open'
)
FROM unnest(%(environments)s::bigint[]) AS place (id)
LEFT JOIN LATERAL (
    SELECT r.version FROM deployments_deployment d
    JOIN releases_changerequest cr ON cr.number = d.change_request_id
    JOIN releases_release r ON r.id = cr.release_id
    WHERE d.environment_id = place.id AND d.state = 'succeeded'
    ORDER BY d.id DESC LIMIT 1
) newest ON true
"""


class _Item(NamedTuple):
    """One item of a deployment; a release without items has one without an artifact."""

    deployment: int
    environment: int
    finished_at: datetime
    number: int
    release: str
    release_id: int
    content_digest: str
    was_verified: bool
    was_compared: bool
    """Whether the artifact's own workload was; older steps do not say whose it was."""
    was_left_alone: bool
    """Whether the cluster's target had no workload for it, so that nothing was done about it."""
    artifact: str | None
    kind: str
    version: str
    version_id: int
    digest: str
    arrived: bool
    """Whether the deployment succeeded; else it left nobody knows what there."""
    barred: list[str]
    """Its digest and that of the release, as far as they are barred now."""
    if_compared: str
    """The ``Verification`` that a comparison of its workload amounts to."""
    uri: str

    @property
    def is_carried(self) -> bool:
        """Whether the deployment put the artifact somewhere."""
        return self.kind == ArtifactKind.IMAGE or self.was_compared

    @property
    def is_certain(self) -> bool:
        """Whether the deployment put the artifact there for certain.

        Without workloads of ours there is nothing to compare: somebody's word, or an outside executor's, is
        given for everything in the release.
        """
        return self.arrived and (self.is_carried or not self.was_verified)

    @property
    def is_in_doubt(self) -> bool:
        """Whether nobody knows if the deployment left the artifact there."""
        return not self.arrived and not self.was_left_alone


@dataclass(frozen=True, kw_only=True)
class Running:
    """One artifact version that runs in an environment."""

    artifact: str
    kind: str
    version: str
    version_id: int
    digest: str
    release: str
    number: int
    verified: bool
    """Whether what runs was compared: an image by its digest, a model by its address and digest; and nothing
    has happened since after which nobody can tell. For what that comparison proves, see ``verification``."""
    verification: Verification
    """What pages and the API may claim."""
    uri: str


@dataclass(frozen=True, kw_only=True)
class Doubt:
    """A change request that did not arrive and could not be put back, or whose end nobody saw."""

    number: int
    artifacts: tuple[str, ...]

    @property
    def sentence(self) -> str:
        """What that means, for people."""
        return (
            f"CR-{self.number} did not arrive, and nobody knows whether all that it had changed was put "
            f"back: {', '.join(self.artifacts)}. The next change request that puts it there makes it certain."
        )


@dataclass(frozen=True, kw_only=True)
class Now:
    """What an environment runs. ``release`` is the one that was put there last."""

    release: str = ""
    release_id: int | None = None
    content_digest: str = ""
    number: int | None = None
    since: datetime | None = None
    verified: bool = False
    """Whether the digests of the running pods were compared when it was carried out."""
    runs: tuple[Running, ...] = ()
    doubts: tuple[Doubt, ...] = ()
    """Newest first; only about artifacts that nothing has put there for certain since."""
    barred: frozenset[str] = frozenset()
    """Digests of what runs, or of the release, that were found to be bad."""

    @property
    def by_artifact(self) -> dict[str, Running]:
        """What runs, by the artifact's name."""
        return {each.artifact: each for each in self.runs}

    @property
    def applied(self) -> list[Running]:
        """The approved artifacts that were deployed."""
        return [run for run in self.runs if run.verification != Verification.NOT_APPLIED]

    @property
    def not_applied(self) -> list[Running]:
        """The artifacts of the latest release that the target had no binding for."""
        return [run for run in self.runs if run.verification == Verification.NOT_APPLIED]

    @property
    def all_compared(self) -> bool:
        """Whether every approved artifact was deployed and compared by digest."""
        return {run.verification for run in self.runs} == {Verification.COMPARED}


NOTHING: Final = Now()


def what_runs(environments: Iterable[Environment]) -> list[tuple[Environment, Now]]:
    """Return the environments with what runs in each; two queries for any number of them."""
    listed = list(environments)
    now = _read([environment.pk for environment in listed])
    return [(environment, now.get(environment.pk, NOTHING)) for environment in listed]


def runs_in(environment_id: int, *, before: int | None = None) -> Now:
    """Return what runs in one environment, or ran before that deployment; one query."""
    return _read([environment_id], before).get(environment_id, NOTHING)


def newest_in(environments: Iterable[int]) -> dict[int, tuple[str, int]]:
    """Return the release that was put there last, and how much is found to be wrong; one query."""
    rows = rows_of(_NEWEST, {"environments": list(environments)})
    return {environment: (release or "", findings) for environment, release, findings in rows}


def deployments_in_effect(environment_id: int, *, bound: Collection[str], since: int) -> set[int]:
    """Return the deployments from which one learns what runs there now.

    Args:
        bound: the artifacts that the target binds, if it binds any.
        since: a deployment. What is not bound, and came last before that one, has been given up.
    """
    items = _items([environment_id], None)
    newest = list(_deciding(items))
    found = {item.deployment for item in items[:1]}
    wanted = {
        item.artifact
        for item in items
        if not bound or item.artifact in bound or item.deployment >= since
    }
    # A deployment that stays would tell of older versions of its other artifacts, so their newest stay too.
    while more := {item.deployment for item in newest if item.artifact in wanted} - found:
        found |= more
        wanted |= {item.artifact for item in items if item.deployment in more}
    return found


def _deciding(items: Sequence[_Item]) -> Iterator[_Item]:
    """Yield of each artifact what carried it there last, and what last made it certain or doubtful."""
    oldest_first = items[::-1]
    yield from {
        each.artifact: each for each in oldest_first if each.arrived and each.is_carried
    }.values()
    yield from {
        each.artifact: each for each in oldest_first if each.is_certain or each.is_in_doubt
    }.values()


def _items(environments: Sequence[int], before: int | None) -> list[_Item]:
    asked = {"environments": list(environments), "before": before or _AFTER_ALL}
    return list(map(_Item._make, rows_of(_STILL_THERE, asked)))


def _read(environments: Sequence[int], before: int | None = None) -> dict[int, Now]:
    by_environment: dict[int, list[_Item]] = defaultdict(list)
    for item in _items(environments, before):
        by_environment[item.environment].append(item)
    return {environment: _now(items) for environment, items in by_environment.items()}


def _now(items: Sequence[_Item]) -> Now:
    doubts = _doubts(items)
    arrived = [item for item in items if item.arrived]
    if not arrived:
        return Now(doubts=doubts)
    newest = arrived[0]
    runs = tuple(sorted(_newest_of_each(arrived, doubts), key=lambda each: each.artifact))
    there = {newest.content_digest, *(each.digest for each in runs)}
    return Now(
        release=newest.release,
        release_id=newest.release_id,
        content_digest=newest.content_digest,
        number=newest.number,
        since=newest.finished_at,
        verified=newest.was_verified and not doubts,
        runs=runs,
        doubts=doubts,
        barred=frozenset(there & _barred(arrived)),
    )


def _barred(items: Sequence[_Item]) -> set[str]:
    return {digest for item in items for digest in item.barred}


def _doubts(items: Sequence[_Item]) -> tuple[Doubt, ...]:
    """Return what nobody knows: per artifact, unless something newer put it there for certain."""
    seen: set[str] = set()
    doubted: dict[int, list[str]] = {}
    for item in items:
        if item.artifact is None or item.artifact in seen:
            continue
        if item.is_certain:
            seen.add(item.artifact)
        elif item.is_in_doubt:
            doubted.setdefault(item.number, []).append(item.artifact)
            seen.add(item.artifact)
    return tuple(Doubt(number=number, artifacts=tuple(each)) for number, each in doubted.items())


def _newest_of_each(items: Sequence[_Item], doubts: Sequence[Doubt]) -> Iterator[Running]:
    seen: set[str] = set()
    doubted = {artifact for doubt in doubts for artifact in doubt.artifacts}
    for item in items:
        left_alone = item.deployment != items[0].deployment and not item.is_carried
        if item.artifact is None or item.artifact in seen or left_alone:
            continue
        seen.add(item.artifact)
        verified = item.was_verified and item.is_carried and item.artifact not in doubted
        yield Running(
            artifact=item.artifact,
            kind=item.kind,
            version=item.version,
            version_id=item.version_id,
            digest=item.digest,
            release=item.release,
            number=item.number,
            verified=verified,
            verification=_verification(item, is_compared=verified),
            uri=item.uri,
        )


def _verification(item: _Item, *, is_compared: bool) -> Verification:
    if item.was_left_alone:
        return Verification.NOT_APPLIED
    return Verification(item.if_compared) if is_compared else Verification.NOT_COMPARED
