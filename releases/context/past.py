"""What happened to a change request's content before, mostly in its environment."""

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime

from django.db.models import QuerySet, prefetch_related_objects

from catalog.artifacts.identity import SameContent, find_fact_sources
from catalog.models import ArtifactVersion, UserKind
from common.db.compiled_query import compiled_query
from releases.contents.earlier_requests import EarlierRequest, EarlierRequests
from releases.contents.included_versions import NON_CUMULATIVE_KINDS, IncludedVersion
from releases.contents.past_decisions import has_rolled_back_content
from releases.context.fact import FactGroup, fact
from releases.context.loaders.disputes import Disputes, load_disputes
from releases.context.loaders.held_back_versions import HeldBackVersion, load_held_back_versions
from releases.context.loaders.lifted_blocks import (
    SettlementTimes,
    load_lifted_blocks,
    load_settlement_times,
)
from releases.context.loaders.objections import Objection, load_objections
from releases.context.loaders.other_environments import load_rolled_back_content
from releases.context.loaders.refusals import (
    Refusal,
    find_builds,
    load_quarantine_times,
    load_refusals,
)
from releases.context.loaders.regrouped_releases import RegroupedReleases, load_regrouped_releases
from releases.history.earlier_clearance import find_source_requests
from releases.history.import_exemptions import load_imported_digests
from releases.history.outcomes import VersionOutcomes
from releases.history.restorations import Restoration, may_have_diverged
from releases.history.rollbacks_elsewhere import RollbackElsewhere
from releases.history.stored_changes import DeployedChange
from releases.history.timeline import DeploymentHistory
from releases.models import (
    Approval,
    ApprovalDecision,
    ChangeKind,
    ChangeRequest,
    Comment,
    CommentKind,
    LiftedBlock,
)
from releases.states import ACTIVE_STATES


class PastFacts(FactGroup):
    """``ChangeContext.past``."""

    @fact
    def requests(self) -> EarlierRequests:
        """The loader that the other facts share. Rules use ``get_requests``."""
        return EarlierRequests(self._change.environment.pk)

    def get_requests(self, versions: Iterable[ArtifactVersion]) -> list[EarlierRequest]:
        """Return the environment's requests for the versions, including this one, newest first."""
        return self.requests.of(versions)

    def get_accepted(self, versions: Collection[ArtifactVersion]) -> set[ArtifactVersion]:
        """Return those that were approved here before. Another label of a digest is another claim."""
        rows = self.requests.of(versions)
        return {row.version for row in rows if row.version and row.was_approved()}

    @fact
    def outcomes(self) -> VersionOutcomes:
        """The outcomes of the changed versions or, without a change, of all."""
        return VersionOutcomes(self.requests, self._change.changed or self._change.versions)

    @fact
    def versions_with_same_content(self) -> SameContent:
        """The other versions whose rejections and objections apply to each version."""
        return find_fact_sources([step.to for step in self._change.steps])

    @fact
    def requests_with_values(self) -> list[EarlierRequest]:
        values_id = self._change.change_request.helm_values_id
        return self.requests.with_values(values_id) if values_id else []

    @fact
    def other_builds(self) -> dict[ArtifactVersion, list[ArtifactVersion]]:
        """The builds of each changed commit that has several. A model depends on more than its commit."""
        items = self._change.items
        only = {item.artifact_version for item in items if vars(item).get("is_only_build")}
        changed = [row for row in self._change.changed if row not in only]
        return find_builds(
            [row for row in changed if row.artifact.kind not in NON_CUMULATIVE_KINDS]
        )

    def get_objections(self, numbers: Collection[int]) -> tuple[list[Approval], list[Comment]]:
        """Return the rejections of these requests, and their unresolved requests for changes."""
        if not numbers:
            return [], []
        return _load_rejections(list(numbers)), _load_objections(list(numbers))

    @fact
    def disputes(self) -> Disputes:
        return load_disputes(self._change)

    @fact
    def rollbacks_elsewhere(self) -> list[RollbackElsewhere]:
        return load_rolled_back_content(self._change)

    @fact
    def quarantine_times(self) -> dict[str, datetime]:
        """When each digest was last quarantined in the project."""
        return dict(load_quarantine_times(self._change.project.pk))

    @fact
    def commit_objections(self) -> list[Objection]:
        """The unresolved requests for changes to one of the change's commits, on other requests."""
        return load_objections(self._change)

    @fact
    def refusals(self) -> list[Refusal]:
        """The rejected, rolled back and quarantined builds with one of the change's commits."""
        return load_refusals(self._change)

    @fact
    def regrouped_releases(self) -> RegroupedReleases | None:
        return load_regrouped_releases(self._change)

    @fact
    def held_back_locations(self) -> list[HeldBackVersion]:
        return load_held_back_versions(self._change.change_request, self._change.changed)

    @fact
    def claimed_starts(self) -> Sequence[IncludedVersion]:
        """``ChangeHistory.claimed_starts``, with the accounts that registered them."""
        rows = self._change.history.claimed_starts
        prefetch_related_objects([row.version for row in rows], "registered_by")
        return rows

    @fact
    def lifted_blocks(self) -> list[LiftedBlock]:
        return list(load_lifted_blocks(self._change))

    def get_settlement_times(self, blocks: Sequence[LiftedBlock]) -> SettlementTimes:
        return load_settlement_times(self._change, blocks) if blocks else {}

    @fact
    def deployments(self) -> DeploymentHistory:
        """The environment's history, without the request's own deployment."""
        change = self._change
        return DeploymentHistory.load(change.environment.pk, before=change.change_request.pk)

    @fact
    def restoration(self) -> Restoration | None:
        """What a rollback restores. None for another kind, and if its release never ran here."""
        request = self._change.change_request
        if request.kind != ChangeKind.ROLLBACK:
            return None
        return Restoration.of_request(self.deployments, request, self._change.versions)

    @fact
    def is_return_by_ci(self) -> bool:
        """Whether rolled-back content returns without a person's request, so that its authors count."""
        change, request = self._change, self._change.change_request
        if self.restoration:
            is_return = self.restoration.rolled_back_by is not None
        else:
            is_return = has_rolled_back_content(self.requests, change.steps)
        if not (is_return and request.requested_by_id):
            return False
        requesters = [request.requested_by, *change.people.get_accounts(request.caused_by).values()]
        return not any(user.is_person for user in requesters)

    @fact
    def overwritten(self) -> list[DeployedChange]:
        """The changes that a rollback would undo, although they were deployed after it was requested."""
        if self.restoration is None:
            return []
        return self.restoration.find_overwritten(self._change.change_request)

    @fact
    def may_have_diverged(self) -> bool:
        return may_have_diverged(self.deployments)

    @fact
    def source_requests(self) -> dict[int, ChangeRequest]:
        """For a composed rollback, the request that deployed each source release, by the release's ID."""
        return find_source_requests(self._change.change_request, self._change.items)

    @fact
    def imported_digests(self) -> set[str]:
        """The digests that an import of the live state has exempted."""
        return load_imported_digests(self._change.environment)

    @fact
    def awaited_import(self) -> ChangeRequest | None:
        """For an automatic request, the open import of an environment that has no deployment yet."""
        request = self._change.change_request
        if request.requested_by.kind != UserKind.SYSTEM or self.deployments.current:
            return None
        requests = ChangeRequest.objects.filter(environment=request.environment_id)
        return requests.filter(state__in=ACTIVE_STATES, imported__isnull=False).first()


@compiled_query("person")
def _load_rejections(numbers: list[int]) -> QuerySet[Approval]:
    return Approval.objects.filter(change_request__in=numbers, decision=ApprovalDecision.REJECTED)


@compiled_query("written_by")
def _load_objections(numbers: list[int]) -> QuerySet[Comment]:
    return Comment.objects.filter(
        change_request__in=numbers, kind=CommentKind.CHANGES_ASKED, settled_at=None
    ).order_by("pk")
