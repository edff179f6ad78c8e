"""Reconstruct the artifact versions deployed to an environment at a point in time."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from django.db.models import OuterRef, Prefetch, Subquery

from assurance.point_in_time.history import EventHistory, get_event_data, get_event_object_id
from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import Environment
from deployments.audit_events import DeploymentEvent
from deployments.live_state.deployed_state import DeployedState
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.verification import DigestVerificationStatus
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, ReleaseItem
from releases.state_history.reader import select_last_success

_MAX_LOOKBACK_EVENTS: Final = 20
"""The number of recent events to search for a well-formed one."""


@dataclass(frozen=True, kw_only=True)
class PastArtifact:
    """A deployed artifact version.

    Attributes:
        item: The release item.
        release: The release version.
        number: The number of the change request that deployed it.
        put_there: The deployment event.
        verified: The event that verified the deployed digest, if any.
        registered: The registration event.
    """

    item: ReleaseItem
    release: str
    number: int
    put_there: Event
    verified: Event | None
    registered: Event | None

    @property
    def version(self) -> Any:
        return self.item.artifact_version


@dataclass
class PastDeployment:
    """The deployed state of an environment.

    Attributes:
        newest: The most recently deployed change request, if any.
        since: The event that completed that deployment.
        until: The event that completed the next deployment, if any.
        runs: The deployed artifacts, sorted by name.
        sealed: The event that created the release.
        problems: Inconsistencies between the tables and the audit log.
    """

    newest: ChangeRequest | None = None
    since: Event | None = None
    until: Event | None = None
    sealed: Event | None = None
    runs: list[PastArtifact] = field(default_factory=list)
    state: DeployedState = field(default_factory=DeployedState)
    """Whether each artifact was applied and verified."""
    problems: list[str] = field(default_factory=list)


def get_past_deployment(environment: Environment, history: EventHistory) -> PastDeployment:
    """Return the deployed state according to the audit log, in a constant number of queries."""
    in_environment = {"project": history.project, "facts__data__environment__in": environment.names}
    ended = history.events(ReleaseEvent.DEPLOYED).filter(**in_environment).order_by("-pk")
    deploy_events = {
        get_event_object_id(event): event
        for event in history.iter_valid(reversed(list(ended[:_MAX_LOOKBACK_EVENTS])))
    }
    later = history.later(ReleaseEvent.DEPLOYED).filter(**in_environment).order_by("pk").first()
    if not deploy_events:
        doubts = get_deployed_state(environment.pk, at=history.at).doubts
        return PastDeployment(
            until=history.cite_optional(later), state=DeployedState(doubts=doubts)
        )
    number, since = max(deploy_events.items(), key=lambda entry: entry[1].pk)
    state = _get_state_after(environment, number, history.at)
    request_by_artifact = {entry.artifact: entry.number for entry in state.applied}
    streams = [
        ChangeRequest(number=entry).audit_stream
        for entry in {number, *request_by_artifact.values()}
    ]
    deploy_events = {
        get_event_object_id(event): event
        for event in history.iter_valid(ended.filter(stream__in=streams))
    } | deploy_events
    requests = _load_requests(deploy_events)
    result = PastDeployment(
        newest=requests.get(number),
        since=history.cite(since),
        until=history.cite_optional(later),
        state=state,
    )
    order = sorted(deploy_events, key=lambda entry: deploy_events[entry].pk, reverse=True)
    deployed_items = list(
        _find_latest_items(
            [requests[entry] for entry in order if entry in requests], request_by_artifact
        )
    )
    _add_proofs(result, deployed_items, deploy_events, history)
    return result


def _get_state_after(environment: Environment, number: int, at: datetime) -> DeployedState:
    """Return the state at that time, when the log shows this request as the last deployed one.

    The log has the database's clock, so it decides about deployments that ended close to that time.
    """
    later = select_last_success(environment).filter(pk__gt=OuterRef("pk")).reverse()
    own = environment.states.filter(change_request=number).exclude(finished_at=None)
    row = own.values_list("finished_at", Subquery(later.values("deployment_id")[:1])).first()
    finished_at, next_deployment = row or (at, None)
    return get_deployed_state(environment.pk, before=next_deployment, at=max(at, finished_at or at))


def _load_requests(deploy_events: Mapping[int, Event]) -> dict[int, ChangeRequest]:
    rows = ChangeRequest.objects.filter(pk__in=deploy_events).select_related(
        "release", "requested_by", "record"
    )
    items = ReleaseItem.objects.select_related("artifact_version__artifact")
    return rows.prefetch_related(Prefetch("release__items", items)).in_bulk()


def _find_latest_items(
    requests: Sequence[ChangeRequest], request_by_artifact: Mapping[str, int]
) -> Iterator[tuple[ChangeRequest, ReleaseItem]]:
    """Yield the request and the item behind each deployed artifact."""
    for request in requests:
        for item in request.release.items.all():
            artifact = item.artifact_version.artifact
            if request_by_artifact.get(artifact.name) == request.pk:
                yield request, item


def _add_proofs(
    result: PastDeployment,
    deployed_items: Sequence[tuple[ChangeRequest, ReleaseItem]],
    deploy_events: Mapping[int, Event],
    history: EventHistory,
) -> None:
    involved = {request.pk: request for request, _ in deployed_items}
    proofs = _load_proof_events(involved, [item for _, item in deployed_items], history)
    for request in involved.values():
        sealed = proofs.get((ReleaseEvent.SEALED, request.release.audit_stream))
        result.problems += _find_mismatches(request, deploy_events[request.pk], sealed)
        if request == result.newest:
            result.sealed = history.cite_optional(sealed)
    for request, item in sorted(
        deployed_items, key=lambda entry: entry[1].artifact_version.artifact.name
    ):
        version = item.artifact_version
        run = result.state.by_artifact.get(version.artifact.name)
        is_unproven = (
            run is not None and run.verification == DigestVerificationStatus.UNVERIFIED_DIGEST
        )
        verified = proofs.get(
            (DeploymentEvent.VERIFIED, f"{request.audit_stream} {version.digest}")
        )
        result.runs.append(
            PastArtifact(
                item=item,
                release=request.release.version,
                number=request.pk,
                put_there=history.cite(deploy_events[request.pk]),
                verified=None if is_unproven else history.cite_optional(verified),
                registered=history.cite_optional(
                    proofs.get((CatalogEvent.ARTIFACT_VERSION_REGISTERED, version.audit_stream))
                ),
            )
        )


def _load_proof_events(
    requests: Mapping[int, ChangeRequest], items: Sequence[ReleaseItem], history: EventHistory
) -> dict[tuple[str, str], Event]:
    """Return release, registration and verification events by (type, stream). Runs one query."""
    streams = [
        *(request.audit_stream for request in requests.values()),
        *(request.release.audit_stream for request in requests.values()),
        *(item.artifact_version.audit_stream for item in items),
    ]
    kinds = (
        ReleaseEvent.SEALED,
        CatalogEvent.ARTIFACT_VERSION_REGISTERED,
        DeploymentEvent.VERIFIED,
    )
    result: dict[tuple[str, str], Event] = {}
    for event in history.iter_valid(
        history.events(*kinds).filter(stream__in=streams).order_by("pk")
    ):
        if event.type == DeploymentEvent.VERIFIED:
            images = str(get_event_data(event).get("images", ""))
            for item in items:
                if item.artifact_version.digest in images:
                    result[event.type, f"{event.stream} {item.artifact_version.digest}"] = event
        else:
            result[event.type, event.stream] = event
    return result


def _find_mismatches(
    request: ChangeRequest, deploy_event: Event, sealed: Event | None
) -> Iterator[str]:
    """Yield the mismatches between a release's rows and its audit events."""
    release, data = request.release, get_event_data(deploy_event)
    if data.get("content_digest") != release.content_digest:
        yield f"The content of {release.version} does not match the deployment event of {request}."
    if sealed is None:
        yield f"No audit event shows that {release.version} was created before that time."
        return
    digests = sorted(item.artifact_version.digest for item in release.items.all())
    if sorted(get_event_data(sealed).get("digests", [])) != digests:
        yield f"The items of {release.version} do not match the event that created the release."
