"""The status of an artifact's versions in each environment, for the version page and for MLflow."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import Exists, F, OuterRef

from catalog.models import Environment
from releases.contents.deployed_versions import DeployedVersion, find_possible_versions
from releases.models import AttemptOutcome, ChangeRequest, GateResult
from releases.states import ChangeRequestState, GateVerdict

REPLACED: Final = "replaced"
NOT_APPLIED: Final = "not_applied"
UNKNOWN: Final = "unknown"


@dataclass(frozen=True)
class VersionStatus:
    """A version's status in one environment.

    Attributes:
        state: A ``ChangeRequestState``, ``REPLACED``, ``NOT_APPLIED`` or ``UNKNOWN``.
        request: The request that decides the status.
    """

    state: str
    request: ChangeRequest


def load_version_statuses(
    artifact_id: int, environments: Sequence[Environment], *, only: int | None = None
) -> dict[int, dict[int, VersionStatus]]:
    """Return the statuses by artifact version ID and environment ID, in up to two queries.

    Args:
        only: The ID of one artifact version. By default, all that were ever requested.
    """
    path = "release__items__artifact_version"
    rows = (
        ChangeRequest.objects.filter(
            environment__in=environments,
            **({path: only} if only else {f"{path}__artifact": artifact_id}),
        )
        .annotate(
            has_failed_gate=Exists(
                GateResult.objects.filter(change_request=OuterRef("pk"), outcome=GateVerdict.FAIL)
            )
        )
        .only(
            "environment",
            "state",
            "notices",
            "partly_rolled_back",
            "blocking",
            "report_only",
            "not_applied",
        )
        .order_by("-state_since", "-number")
    )
    requests: dict[tuple[int, int], list[ChangeRequest]] = defaultdict(list)
    for row in rows.annotate(version_id=F(path)):
        requests[vars(row)["version_id"], row.environment_id].append(row)
    deployed = find_possible_versions(
        [environment.pk for environment in environments], [artifact_id]
    )
    statuses: dict[int, dict[int, VersionStatus]] = defaultdict(dict)
    for (version_id, environment_id), own in requests.items():
        present = [row for row in deployed if row.environment_id == environment_id]
        status = _derive_status(version_id, own, present)
        if artifact_id in status.request.not_applied:
            status = VersionStatus(NOT_APPLIED, status.request)
        statuses[version_id][environment_id] = status
    return dict(statuses)


def _derive_status(
    version_id: int, requests: Sequence[ChangeRequest], present: Sequence[DeployedVersion]
) -> VersionStatus:
    """Prefer the deployed state, then an open request, then the request that ended last."""
    present = [row for row in present if row.outcome != AttemptOutcome.RUNNING]
    own = {row.number for row in present if row.version.pk == version_id}
    deployed_by = next((request for request in requests if request.number in own), None)
    if deployed_by and all(row.is_certain for row in present):
        return VersionStatus(ChangeRequestState.DEPLOYED, deployed_by)
    if active := next((request for request in requests if not request.is_final), None):
        return VersionStatus(active.state, active)
    if deployed_by:
        return VersionStatus(UNKNOWN, deployed_by)
    last = requests[0]
    if last.state == ChangeRequestState.WITHDRAWN:
        last = next((request for request in requests if request.not_applied), last)
    if last.state == ChangeRequestState.SUPERSEDED and vars(last)["has_failed_gate"]:
        # A newer version ends the request, but this one still failed its gates.
        return VersionStatus(ChangeRequestState.BLOCKED, last)
    if last.has_been_rolled_back:
        return VersionStatus(ChangeRequestState.ROLLED_BACK, last)
    return VersionStatus(
        REPLACED if last.state == ChangeRequestState.DEPLOYED else last.state, last
    )
