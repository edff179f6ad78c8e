"""The validation status of model versions, as input for gates."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import chain
from typing import Final

from django.db.models import Count

from catalog.access.involvement import Involvement
from catalog.artifacts.identity import SameContent, find_fact_sources
from catalog.models import ArtifactVersion
from common.canonical import Json, canonical_digest
from models_registry.models import Finding
from releases.gates.gate import GateValidation
from releases.model_review.independence import load_model_involvements
from releases.models import Condition, Validation
from releases.models.validation import ValidationOutcome, ValidationState, get_end_of_day
from releases.validation.findings import VALIDATOR_FINDING

_REMEDY: Final = "Record an independent validation in the model inventory."


@dataclass(frozen=True)
class ValidationResult:
    """The validation that decides for one version, and the version's authors."""

    validation: Validation | None
    authors: Involvement

    def get_state(self, at: datetime) -> ValidationState:
        if self.validation is None:
            return ValidationState.MISSING
        if self.validation.outcome == ValidationOutcome.REJECTED:
            return ValidationState.REJECTED
        if self.validation.is_expired_at(at):
            return ValidationState.EXPIRED
        if not _is_independent(self.validation, self.authors):
            return ValidationState.NOT_INDEPENDENT
        return ValidationState.CURRENT


@dataclass(frozen=True)
class ValidationStatus:
    """The validation that applies to one version, and what is outstanding for its model.

    Attributes:
        is_independent: false if the validator has since become the owner, or trained a version
            that is being evaluated.
        due_times: when each open condition becomes overdue.
    """

    validation: Validation | None
    documents: int
    is_independent: bool
    due_times: Sequence[datetime]
    open_findings: int

    @property
    def inputs(self) -> list[str]:
        """The entries for the approval statement. Validations never change, so the ID suffices."""
        return [canonical_digest({"validation": self.validation.pk})] if self.validation else []

    def get_next_change(self, at: datetime) -> datetime | None:
        """Return when the validation expires or the next condition becomes overdue."""
        expires_on = self.validation.expires_on if self.validation else None
        times = [*self.due_times, *([get_end_of_day(expires_on)] if expires_on else [])]
        return min((time for time in times if time > at), default=None)

    def as_gate_input(self, at: datetime) -> GateValidation:
        validation, problem = self.validation, self._describe_problem(at)
        facts: dict[str, Json] = {
            "id": validation.pk if validation else 0,
            "current": not problem,
            "outcome": validation.outcome if validation else "none",
            "expires_on": str(validation.expires_on or "") if validation else "",
            "for_version": validation is not None and validation.artifact_version_id is not None,
            "documents": self.documents,
            "open_conditions": len(self.due_times),
            "overdue_conditions": sum(time <= at for time in self.due_times),
            "open_findings": self.open_findings,
        }
        return GateValidation(facts, problem, _REMEDY if problem else "")

    def awaits_validator(self, at: datetime) -> bool:
        is_rejected = self.validation and self.validation.outcome == ValidationOutcome.REJECTED
        return bool(self._describe_problem(at)) and not is_rejected

    def _describe_problem(self, at: datetime) -> str:
        if self.validation is None:
            return "No validation covers this version."
        if lapse := self.validation.describe_lapse(at):
            return f"The latest validation {lapse}."
        if not self.is_independent:
            return (
                "The validator owns or trained this model, or was a delegate of someone who does."
            )
        return ""


def find_covering_validation(
    newest_first: Iterable[Validation], version: ArtifactVersion
) -> Validation | None:
    """Return the latest of one model's validations that covers the version's content."""
    return next((row for row in newest_first if row.covers(version)), None)


def load_validation_results(versions: Sequence[ArtifactVersion]) -> dict[int, ValidationResult]:
    """Return the result for each version by ID. They may belong to any projects; constant queries."""
    return _load_results(versions, find_fact_sources(versions)) if versions else {}


def _load_results(
    versions: Sequence[ArtifactVersion], sources: SameContent
) -> dict[int, ValidationResult]:
    artifacts = {version.artifact_id for version in chain(versions, *sources.values())}
    validations = list(
        Validation.objects.filter(inventory_model__artifact__in=artifacts)
        .select_related("inventory_model", "artifact_version")
        .annotate(document_count=Count("documents"))
        .order_by("-id")
    )
    validated = {row.inventory_model.artifact_id for row in validations}
    authors = load_model_involvements([row for row in versions if row.artifact_id in validated])
    return {
        version.pk: ValidationResult(
            _find_deciding_validation(validations, version, sources[version.pk]),
            authors.get(version.pk, Involvement()),
        )
        for version in versions
    }


def load_validation_statuses(versions: Sequence[ArtifactVersion]) -> Mapping[int, ValidationStatus]:
    """Return the status of each version of one release by ID, in a constant number of queries."""
    sources = find_fact_sources(versions)
    artifacts = {version.artifact_id for version in chain(versions, *sources.values())}
    results = _load_results(versions, sources)
    due_dates = list(
        Condition.objects.open()
        .filter(inventory_model__artifact__in=artifacts)
        .values_list("inventory_model__artifact", "due_on")
    )
    findings = list(
        Finding.objects.unsettled()
        .filter(kind=VALIDATOR_FINDING, inventory_model__artifact__in=artifacts)
        .values_list("inventory_model__artifact", flat=True)
    )
    statuses = {}
    for version in versions:
        names = {row.artifact_id for row in (version, *sources[version.pk])}
        validation = results[version.pk].validation
        statuses[version.pk] = ValidationStatus(
            validation,
            documents=getattr(validation, "document_count", 0),
            is_independent=validation is not None
            and all(_is_independent(validation, row.authors) for row in results.values()),
            due_times=[get_end_of_day(day) for key, day in due_dates if key in names],
            open_findings=sum(key in names for key in findings),
        )
    return statuses


def _find_deciding_validation(
    newest_first: Sequence[Validation], version: ArtifactVersion, sources: Sequence[ArtifactVersion]
) -> Validation | None:
    """Return the version's validation, or a rejection of its content under another name.

    Only a later validation overrules that, and only if it was recorded when the version existed.
    """

    def find_own(subject: ArtifactVersion) -> Validation | None:
        rows = (
            row for row in newest_first if row.inventory_model.artifact_id == subject.artifact_id
        )
        return find_covering_validation(rows, subject)

    own = find_own(version)
    rejections = [
        row for row in map(find_own, sources) if row and row.outcome == ValidationOutcome.REJECTED
    ]
    rejection = max(rejections, key=lambda row: row.pk, default=None)
    if rejection is None:
        return own
    is_overruled = own and own.pk > rejection.pk and own.validated_at > version.registered_at
    return own if is_overruled else rejection


def _is_independent(validation: Validation, authors: Involvement) -> bool:
    involvement = authors.including(validation.inventory_model.owner_ids, "own the model")
    return not involvement.reason(validation.validated_by_id, validation.validated_at)
