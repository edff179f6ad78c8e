"""What the gates of a change request read."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from itertools import chain
from typing import TYPE_CHECKING

from django.db.models import Q, QuerySet, prefetch_related_objects

from common.db.compiled_query import compiled_query
from models_registry.models.proof import get_digest_proofs
from releases.context.fact import FactGroup, fact
from releases.context.gate_inputs import (
    SCAN_KIND,
    GateInputs,
    PromptInputs,
    build_gate_item,
    reads_card,
    reads_validation,
)
from releases.context.loaders.code_reviewers import ReviewerMatcher
from releases.context.loaders.code_reviews import CodeReviews, load_code_reviews
from releases.context.loaders.prior_runs import PriorRun, load_prior_runs
from releases.context.loaders.prompt_inputs import load_prompt_inputs
from releases.evidence.current_reports import CurrentReports, load_current_reports
from releases.evidence.prompt_evaluations import EVALUATION_KIND
from releases.evidence.related_reports import load_related_reports
from releases.gates import GateContext
from releases.gates.gate import Gate, GateItem
from releases.model_review.cards.card_state import ModelCardStateMap, load_card_states
from releases.models import Evidence, ReleaseItem, Waiver
from releases.quarantine.lookup import load_release_versions

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class GateFacts(FactGroup):
    """``ChangeContext.gates``. It loads only what some gate of the policy reads."""

    def __init__(self, change: "ChangeContext") -> None:
        super().__init__(change)
        self._past_inputs: dict[datetime, GateInputs] = {}

    @property
    def definitions(self) -> Sequence[Gate]:
        return self._change.policy.gates if self._change.policy else ()

    @property
    def evidence_kinds(self) -> set[str]:
        """The kinds that gates check, without VEX."""
        return {gate.evidence for gate in self.definitions if gate.evidence}

    @property
    def required_environments(self) -> set[str]:
        """The names of the environments in which the release must have run."""
        requirements = self._change.policy.promotion_requirements if self._change.policy else ()
        return {name for requirement in requirements for name in requirement.verified_in}

    @property
    def variables(self) -> GateContext:
        """The project, release and environment in gate expressions."""
        change = self._change
        return GateContext(
            project=change.project.slug,
            release_version=change.release.version,
            environment=change.environment.name,
            tier=change.environment.tier,
        )

    @fact
    def items(self) -> list[tuple[ReleaseItem, GateItem]]:
        """Each item of the release, with the ``item`` of gate expressions."""
        change = self._change
        prefetch_related_objects([item for item in change.items if item.source_id], "source")
        pairs = [(item, build_gate_item(item)) for item in change.items]
        if change.policy and change.policy.reads_model_tiers:
            tiers = change.models.risk_tiers
            pairs = [
                (item, replace(data, risk_tier=tiers[item.artifact_version_id]))
                for item, data in pairs
            ]
        if not any("digest_proof" in gate.expression for gate in self.definitions):
            return pairs
        proofs = get_digest_proofs([version.pk for version in change.versions])
        return [
            (item, replace(data, digest_proof=proofs[item.artifact_version_id].value))
            for item, data in pairs
        ]

    @fact
    def inputs(self) -> GateInputs:
        change, kinds = self._change, self.evidence_kinds
        reports = load_current_reports(change.change_request, change.items, self._all_kinds)
        related = (
            load_related_reports(
                change.release.pk,
                change.same_release_ids,
                change.items,
                kinds,
                reports,
                change.reports.of_earlier_builds,
            )
            if kinds
            else {}
        )
        comparisons = change.models.evaluator
        sources = [
            row for group in chain(reports.values(), *related.values()) for row in group.rows
        ]
        sources += comparisons.reports if comparisons else ()
        has_validations = any(map(reads_validation, self.definitions))
        return GateInputs(
            reports,
            comparisons,
            self._load_cards(change.at),
            self.variables,
            change.at,
            uploaders=change.people.get_uploaders(sources),
            involvement=change.people.involvement,
            diff=change.target.gate_diff,
            validations=change.models.validations if has_validations else {},
            related=related,
            prompts=load_prompt_inputs(change) if EVALUATION_KIND in kinds else PromptInputs(),
            pending_confirmations=change.people.get_pending_confirmations(
                pk for row in sources for pk in row.confirmation_ids
            ),
        )

    def get_past_inputs(self, at: datetime) -> GateInputs:
        """Return the reports and model cards that were current at an earlier time."""
        if at not in self._past_inputs:
            reports = self._load_past_reports(at)
            self._past_inputs[at] = GateInputs(
                reports, None, self._load_cards(at), self.variables, at
            )
        return self._past_inputs[at]

    @fact
    def reports_since_restored(self) -> dict[str, set[int]]:
        """By kind, the IDs of the reports that were added after a rollback's content was deployed."""
        change, by_kind = self._change, defaultdict(set)
        if change.restored is None:
            return {}
        later = Evidence.objects.without_monitoring().filter(
            Q(artifact_version__digest__in=[version.digest for version in change.versions])
            | Q(release__artifact_versions__in=change.versions),
            project=change.project,
            added_at__gt=change.restored.deployed_at,
        )
        for pk, kind in later.values_list("pk", "kind"):
            by_kind[kind].add(pk)
        return by_kind

    @fact
    def deployed_scans(self) -> list[Evidence]:
        """The current vulnerability scans of the versions that are known to be deployed."""
        ids = [row.version.pk for row in self._change.deployed if row.is_certain]
        return list(Evidence.objects.current().filter(artifact_version__in=ids, kind=SCAN_KIND))

    @fact
    def code_reviews(self) -> CodeReviews:
        return load_code_reviews(self._change)

    @fact
    def reviewer_matcher(self) -> ReviewerMatcher:
        change = self._change
        return ReviewerMatcher(
            self.code_reviews.accounts, change.history.credits, change.people.delegations
        )

    @fact
    def prior_runs(self) -> dict[int, list[dict[str, PriorRun]]]:
        """The result of ``load_prior_runs`` for the release, or for each source of a composed one, by ID."""
        change = self._change
        contents = [(source, load_release_versions(source.pk)) for source in change.sources]
        return {
            release.pk: load_prior_runs(change, release, versions)
            for release, versions in contents or [(change.release, change.versions)]
        }

    @fact
    def waivers(self) -> list[Waiver]:
        """The active waivers of the request and its versions, the longest-lasting first."""
        change = self._change
        versions = [version.pk for version in change.versions]
        return _load_waivers(change.change_request.pk, change.environment.pk, versions, change.at)

    @fact
    def source_waivers(self) -> list[Waiver]:
        """The active waivers of a composed rollback's source requests."""
        requests = list(self._change.past.source_requests.values())
        if not requests:
            return []
        waivers = Waiver.objects.active(self._change.at).select_related("waived_by")
        return list(waivers.filter(change_request__in=requests, artifact_version=None))

    @property
    def _all_kinds(self) -> set[str]:
        return self.evidence_kinds | {
            gate.excused_by for gate in self.definitions if gate.excused_by
        }

    def _load_cards(self, at: datetime) -> ModelCardStateMap:
        has_cards = any(map(reads_card, self.definitions))
        return load_card_states(self._change.versions, at) if has_cards else {}

    def _load_past_reports(self, at: datetime) -> dict[tuple[int, str], CurrentReports]:
        items = self._change.items
        readable = Evidence.objects.without_monitoring().select_related("added_by")
        rows = readable.filter(
            Q(artifact_version__in=self._change.versions)
            | Q(release__in={self._change.release.pk, *(item.source_id for item in items)}),
            Q(replaced_by=None) | Q(replaced_by__added_at__gt=at),
            kind__in=self._all_kinds,
            added_at__lte=at,
        ).order_by("id")
        return {
            (item.artifact_version_id, kind): CurrentReports(
                [
                    row
                    for row in rows
                    if row.kind == kind
                    and (
                        row.artifact_version_id == item.artifact_version_id
                        or item.is_covered_by(row.release_id)
                    )
                ]
            )
            for item in items
            for kind in self._all_kinds
        }


@compiled_query("waived_by")
def _load_waivers(
    number: int, environment_id: int, versions: list[int], at: datetime
) -> QuerySet[Waiver]:
    condition = Q(change_request=number, artifact_version=None) | Q(
        environment=environment_id, artifact_version__in=versions
    )
    return Waiver.objects.active(at).filter(condition).order_by("-expires_at", "-pk")
