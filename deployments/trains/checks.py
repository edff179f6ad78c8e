"""The checks between stages. A failure stops the train; an unknown result keeps the stage from passing.

Post-deploy checks are part of each deployment, so a deployed member has passed them. The number of
queries does not depend on the number of members.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Final

from django.db.models import Exists, OuterRef, Q

from catalog.models import Environment
from deployments.findings.display import get_finding_title
from deployments.findings.kinds.gate_regression import KIND as GATE_REGRESSION
from deployments.findings.kinds.shared_destination import KIND as SHARED_DESTINATION
from deployments.findings.kinds.unbound_workload import KIND as UNBOUND_WORKLOAD
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.models import Snapshot
from deployments.status.live_status import get_live_status, with_live_status
from deployments.trains.models import ReleaseTrain, TrainMember, TrainStage
from deployments.trains.states import FAILED_MEMBER_STATES
from models_registry.models import Finding, FindingState
from models_registry.models.finding import VULNERABILITY_KIND
from releases.models import Release, ReleaseItem
from releases.quarantine.lookup import is_quarantined_expression
from releases.reasons import Effect, Wait
from releases.reasons.stored import get_reasons
from releases.states import ChangeRequestState
from releases.validation.findings import OVERDUE_KINDS

Problem = tuple[TrainMember, str]

_FINDINGS: Final = Finding.objects.filter(model=None).exclude(
    Q(kind__in=[UNBOUND_WORKLOAD.name, SHARED_DESTINATION.name, VULNERABILITY_KIND, *OVERDUE_KINDS])
    | Q(state=FindingState.ACCEPTED)
)
_OPEN_FINDINGS: Final = _FINDINGS.filter(state=FindingState.OPEN).exclude(kind=GATE_REGRESSION.name)
"""Without gate regressions: an old one is about the version that the member has replaced."""
HAS_OPEN_FINDING: Final = Exists(
    _OPEN_FINDINGS.filter(environment=OuterRef("change_request__environment"))
)


def find_failures(train: ReleaseTrain, members: Sequence[TrainMember]) -> dict[TrainMember, str]:
    """Return the members that stop the train, each with its most important reason."""
    active = [member for member in members if not member.is_skipped]
    deployed = _get_deployed(active)
    return dict(
        [
            *_find_replaced([member for member in deployed if _needs_bake(member.stage)]),
            *_find_new_findings(deployed, train.checks_since),
            *_find_quarantined(active),
            *_find_ended(active),
        ]
    )


def find_unknowns(members: Sequence[TrainMember]) -> dict[TrainMember, str]:
    """Return the deployed members that are not known to be healthy."""
    deployed = _get_deployed([member for member in members if not member.is_skipped])
    baking = [member for member in deployed if _needs_bake(member.stage)]
    return dict([*_find_open_findings(deployed), *_find_unobserved(baking)])


def is_blocked(stage: TrainStage, members: Iterable[TrainMember]) -> bool:
    """Return whether the stage cannot pass until someone acts, other than by approving or deploying.

    The members need ``HAS_OPEN_FINDING`` as the annotation ``has_open_finding``.
    """
    return any(
        (member.problem and vars(member)["has_open_finding"])
        or (member.stage_id == stage.pk and is_request_blocked(member))
        for member in members
        if not member.is_skipped
    )


def is_request_blocked(member: TrainMember) -> bool:
    """Return whether the request is blocked, or held by something without an end, such as a lock."""
    request = member.change_request
    if request.state != ChangeRequestState.SCHEDULED:
        return request.state == ChangeRequestState.BLOCKED
    # While the train holds it too, the end of its other blockers is not recorded.
    is_held_by_train = any(
        row.code == Wait.RELEASE_TRAIN for row in get_reasons(request, Effect.WAIT)
    )
    return bool(request.held_by) and request.held_until is None and not is_held_by_train


def has_observation_gap(members: Sequence[TrainMember], since: datetime) -> bool:
    """Return whether a member's live state became unknown since that time, even briefly."""
    environments = [member.change_request.environment_id for member in members]
    gaps = Snapshot.objects.filter(environment__in=environments, is_known=False, seen_at__gt=since)
    return gaps.exists()


def _get_deployed(members: Sequence[TrainMember]) -> list[TrainMember]:
    return [
        member for member in members if member.change_request.state == ChangeRequestState.DEPLOYED
    ]


def _needs_bake(stage: TrainStage) -> bool:
    return stage.bake_seconds > 0 and stage.passed_at is None


def _find_ended(members: Sequence[TrainMember]) -> Iterator[Problem]:
    for member in members:
        request = member.change_request
        if request.state in FAILED_MEMBER_STATES:
            yield member, f"The change request ended as {request.get_state_display().lower()}."
        elif request.has_been_rolled_back:
            yield member, "The change request was partly rolled back."


def _find_quarantined(members: Sequence[TrainMember]) -> Iterator[Problem]:
    releases = Release.objects.filter(pk__in=[m.change_request.release_id for m in members])
    quarantined = set(
        releases.alias(is_quarantined=is_quarantined_expression())
        .filter(is_quarantined=True)
        .values_list("pk", flat=True)
    )
    for member in members:
        if member.change_request.release_id in quarantined:
            yield member, "The release contains quarantined content."


def _find_new_findings(members: Sequence[TrainMember], since: datetime) -> Iterator[Problem]:
    """Include resolved findings, so that an alert between two sweeps is not missed."""
    environments = [member.change_request.environment_id for member in members]
    for finding in _FINDINGS.filter(environment__in=environments, found_at__gt=since):
        for member in members:
            request = member.change_request
            is_later = request.deployed_at is not None and finding.found_at >= request.deployed_at
            if request.environment_id == finding.environment_id and is_later:
                title = get_finding_title(finding)
                yield member, f"A finding was opened after the deployment: {title}."


def _find_open_findings(members: Sequence[TrainMember]) -> Iterator[Problem]:
    environments = [member.change_request.environment_id for member in members]
    titles = {
        finding.environment_id: get_finding_title(finding)
        for finding in _OPEN_FINDINGS.filter(environment__in=environments)
    }
    for member in members:
        if title := titles.get(member.change_request.environment_id):
            yield member, f"The environment has an open finding: {title}. Resolve or accept it."


def _find_replaced(members: Sequence[TrainMember]) -> Iterator[Problem]:
    """A bake proves nothing about a release that is no longer deployed."""
    if not members:
        return
    requests = [member.change_request for member in members]
    states = dict(get_deployed_states({request.environment for request in requests}))
    items = list(
        ReleaseItem.objects.filter(
            release__in=[request.release_id for request in requests]
        ).values_list("release", "artifact_version__artifact__name", "artifact_version__digest")
    )
    for member in members:
        request = member.change_request
        state = states[request.environment]
        for release_id, artifact, digest in items:
            deployed = state.by_artifact.get(artifact)
            if release_id != request.release_id or deployed is None:
                continue
            if deployed.digest != digest:
                yield (
                    member,
                    f"CR-{deployed.number} replaced {deployed.display_name} during the bake time.",
                )
            elif any(artifact in doubt.artifacts for doubt in state.doubts):
                yield (
                    member,
                    f"A later deployment left {deployed.display_name} in an unknown state.",
                )


def _find_unobserved(members: Sequence[TrainMember]) -> Iterator[Problem]:
    """Targets that cannot be watched have no live state, and are judged by their alerts."""
    ids = [member.change_request.environment_id for member in members]
    environments = with_live_status(Environment.objects.filter(pk__in=ids))
    statuses = {environment.pk: get_live_status(environment) for environment in environments}
    for member in members:
        status = statuses[member.change_request.environment_id]
        if status.is_watchable and status.why_not:
            yield member, f"The live state is unknown. {status.why_not}"
