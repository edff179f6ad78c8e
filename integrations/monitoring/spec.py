"""A rule's settings: their validation, and which changes weaken a rule."""

import math
from dataclasses import asdict, dataclass, fields
from typing import Any, Final

from catalog.db.validation import check_fields, check_text
from catalog.errors import InvalidInput
from catalog.models import Artifact, ArtifactKind
from catalog.protection.arguments import storable
from integrations.alerts.models import Reaction
from integrations.monitoring.models import MAX_SILENCE_HOURS, MonitoringRule, ReportKind
from models_registry.models import Severity

_INPUTS: Final = ("artifact", "evidence", "report", "metric")


@storable("MonitoringRuleSpec")
@dataclass(frozen=True, kw_only=True)
class RuleSpec:
    """The settings of a ``MonitoringRule``, with the artifact by name."""

    name: str
    artifact: str
    evidence: str = ReportKind.METRICS.value
    report: str = ""
    metric: str = ""
    minimum: float | None = None
    maximum: float | None = None
    max_silence_hours: int | None = None
    severity: str = Severity.HIGH.value
    reaction: str = Reaction.FINDING.value
    open_change_request: bool = False

    @classmethod
    def from_rule(cls, rule: MonitoringRule) -> RuleSpec:
        values = {field.name: getattr(rule, field.name) for field in fields(cls)}
        values["artifact"] = rule.artifact.name
        return cls(**values)

    @property
    def settings(self) -> dict[str, Any]:
        """The values that are set, for diffs and configuration files."""
        return {
            name: value
            for name, value in asdict(self).items()
            if value is not None and value is not False and value != ""
        }

    def has_other_input(self, other: RuleSpec) -> bool:
        """Return whether the two rules read different values."""
        return any(getattr(self, name) != getattr(other, name) for name in _INPUTS)

    def is_weaker_than(self, before: RuleSpec) -> bool:
        """Return whether this rule could miss, or do less about, a problem that ``before`` reports."""
        rank = Severity.values.index  # the most severe is first
        return (
            self.has_other_input(before)
            or _is_raised(_negate(before.minimum), _negate(self.minimum))
            or _is_raised(before.maximum, self.maximum)
            or _is_raised(before.max_silence_hours, self.max_silence_hours)
            or rank(self.severity) > rank(before.severity)
            or before.reaction not in {Reaction.FINDING, self.reaction}
        )


def _negate(limit: float | None) -> float | None:
    return None if limit is None else -limit


def _is_raised(before: float | None, after: float | None) -> bool:
    return before is not None and (after is None or after > before)


def apply_spec(rule: MonitoringRule, spec: RuleSpec) -> None:
    """Copy the settings to the rule without saving it.

    Raises:
        InvalidInput: a setting is invalid.
    """
    values = asdict(spec)
    name = check_text("artifact", values.pop("artifact"), max_length=200)
    artifact = Artifact.objects.filter(project=rule.environment.project_id).named(name).first()
    if artifact is None:
        raise InvalidInput.for_field("artifact", f"The project has no artifact named {name!r}.")
    rule.artifact = artifact
    for field, value in values.items():
        setattr(rule, field, value)
    check_fields(rule, "name", "evidence", "report", "metric", "severity", "reaction")
    rule.report = " ".join(rule.report.split())  # as on upload
    _check_limits(rule)
    _check_reaction(rule)


def _check_limits(rule: MonitoringRule) -> None:
    limits = {"minimum": rule.minimum, "maximum": rule.maximum}
    for field, limit in limits.items():
        if limit is not None and not math.isfinite(limit):
            raise InvalidInput.for_field(field, "Enter a finite number.")
    if rule.minimum is not None and rule.maximum is not None and rule.minimum > rule.maximum:
        raise InvalidInput.for_field("maximum", "The maximum must not be below the minimum.")
    has_threshold = any(limit is not None for limit in limits.values())
    if has_threshold and not rule.metric:
        raise InvalidInput.for_field("metric", "Enter the metric that the threshold applies to.")
    if rule.metric and not has_threshold:
        raise InvalidInput.for_field("minimum", "Enter a minimum, a maximum or both.")
    hours = rule.max_silence_hours
    if hours is None and not rule.metric:
        raise InvalidInput.for_field(
            "metric", "Enter a metric with a threshold, a maximum silence, or both."
        )
    if hours is not None and not 1 <= hours <= MAX_SILENCE_HOURS:
        raise InvalidInput.for_field(
            "max_silence_hours", f"Enter between 1 and {MAX_SILENCE_HOURS} hours."
        )


def _check_reaction(rule: MonitoringRule) -> None:
    if rule.reaction != Reaction.FINDING and not rule.metric:
        raise InvalidInput.for_field(
            "reaction", "Missing reports only open a finding. Add a threshold to use this reaction."
        )
    if rule.reaction == Reaction.RETRAINING and rule.artifact.kind != ArtifactKind.MODEL:
        raise InvalidInput.for_field(
            "reaction", f"{rule.artifact.name} is not a model, so it cannot be retrained."
        )
    if rule.open_change_request and rule.reaction != Reaction.RETRAINING:
        raise InvalidInput.for_field("open_change_request", "This needs the retraining reaction.")
