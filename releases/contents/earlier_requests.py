"""The change requests that had some content in an environment, and what was decided about them.

Every rule about content that was "rejected here before" or "approved here before" reads these rows.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

import orjson
from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Case, OuterRef, Q, QuerySet, TextField, Value, When
from django.db.models.functions import Cast

from catalog.models import ArtifactVersion
from common.db.compiled_query import compiled_values
from releases.models import Approval, ApprovalDecision, ChangeKind, ChangeRequest
from releases.models.change_request import IS_FULLY_DEPLOYED
from releases.states import ChangeRequestState

ADVERSE_OUTCOME_STATES: Final = (
    ChangeRequestState.REJECTED,
    ChangeRequestState.ROLLED_BACK,
    ChangeRequestState.FAILED,
    ChangeRequestState.ERRORED,
)


class EarlierRequest(NamedTuple):
    """A request, open or ended, for one version. A partly rolled back one has the state "rolled back"."""

    version: ArtifactVersion | None
    """None if it was selected by its Helm values."""
    number: int
    kind: str
    state: str
    state_since: datetime
    deployed_at: datetime | None
    content_digest: str
    not_applied: Sequence[int]
    rejected_commits: Sequence[str] | None
    approver_ids: Sequence[int]
    running: str | None
    """``ChangeRequest.running`` as JSON. Few rules read it."""

    @property
    def label(self) -> str:
        return f"CR-{self.number}"

    @property
    def at(self) -> datetime:
        return self.deployed_at or self.state_since

    @property
    def is_adverse(self) -> bool:
        """Whether it was rejected, rolled back or did not deploy successfully."""
        return self.state in ADVERSE_OUTCOME_STATES

    def was_running(self, *, under_any_name: bool = False) -> bool:
        """Return whether the version's digest was deployed already, so that it only accompanied a change."""
        return self.version is not None and any(
            row["digest"] == self.version.digest
            and (under_any_name or row["artifact"] == self.version.artifact.name)
            and row.get("is_certain", True)
            for row in orjson.loads(self.running or "null") or ()
        )

    def was_rejected(self, *, under_any_name: bool = False) -> bool:
        """Return whether the version was rejected. One that would have stayed deployed was not."""
        is_rejected = self.state == ChangeRequestState.REJECTED
        return is_rejected and not self.was_running(under_any_name=under_any_name)

    def was_approved(self, *, as_change: bool = False) -> bool:
        """Return whether the version was deployed with the approval of someone but its registrar.

        Args:
            as_change: require instead that it was applied as a change, and not in a rollback, because
                its authors can give the other approvals.
        """
        if self.version is None or self.deployed_at is None or not self.approver_ids:
            return False
        if not as_change:
            return set(self.approver_ids) != {self.version.registered_by_id}
        return (
            self.kind != ChangeKind.ROLLBACK
            and self.version.artifact_id not in self.not_applied
            and not self.was_running(under_any_name=True)
        )


class EarlierRequests:
    """The requests of one environment. It reads those of each version once, so it must be short-lived."""

    def __init__(self, environment_id: int) -> None:
        self._environment_id = environment_id
        self._by_version: dict[int, list[EarlierRequest]] = {}

    def of(self, versions: Iterable[ArtifactVersion]) -> list[EarlierRequest]:
        """Return a row for each request and version, newest first; at most one query."""
        wanted = {version.pk: version for version in versions}
        if missing := wanted.keys() - self._by_version.keys():
            self._by_version |= {pk: [] for pk in missing}
            for pk, *row in _load_by_version(self._environment_id, sorted(missing)):
                self._by_version[pk].append(EarlierRequest(wanted[pk], *row))
        rows = [row for pk in wanted for row in self._by_version[pk]]
        return sorted(rows, key=lambda row: row.number, reverse=True)

    def with_values(self, values_id: int) -> list[EarlierRequest]:
        """Return the requests with these Helm values, newest first; one query."""
        requests = ChangeRequest.objects.filter(
            environment=self._environment_id, helm_values=values_id
        )
        return [EarlierRequest(None, *row) for row in _select(requests).order_by("-number")]


@compiled_values
def _load_by_version(environment_id: int, versions: list[int]) -> QuerySet[Any, Any]:
    requests = ChangeRequest.objects.filter(
        environment=environment_id, release__items__artifact_version__in=versions
    )
    return _select(requests, "release__items__artifact_version").order_by()


def _select(requests: QuerySet[ChangeRequest], *columns: str) -> QuerySet[Any, Any]:
    approvals = Approval.objects.filter(
        change_request=OuterRef("pk"), decision=ApprovalDecision.APPROVED, voided_at=None
    )
    state = Case(
        When(
            Q(state="deployed") & ~IS_FULLY_DEPLOYED,
            then=Value(ChangeRequestState.ROLLED_BACK.value),
        ),
        default="state",
    )
    return requests.values_list(
        *columns, "number", "kind", state, "state_since", "deployed_at",
        "release__content_digest", "not_applied", "rejected_commits",
        ArraySubquery(approvals.order_by().values("person")), Cast("running", TextField()),
    )  # fmt: skip
