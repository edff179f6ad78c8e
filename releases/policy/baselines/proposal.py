"""Build and validate a new state of a baseline, for replay and for activation."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Any, Final

from catalog.errors import InvalidInput
from catalog.models import Environment, Project, User
from catalog.models.project import RiskTier, Tier
from releases.errors import InvalidPolicy
from releases.gates.references import reads_environment_name
from releases.models import BaselinePolicy, GateResult, PolicyVersion
from releases.policy.baselines.effective import parse_baseline
from releases.policy.document import Policy
from releases.policy.document.combine import prefix_with_baseline_name
from releases.policy.summary import summarize_for_review

MAX_GATE_NAME_LENGTH: Final = GateResult._meta.get_field("name").max_length or 0


@dataclass(frozen=True)
class BaselineProposal:
    """The active baseline of a policy, if any, and the unsaved one that would replace it."""

    current: BaselinePolicy | None
    proposed: BaselinePolicy

    @property
    def policy(self) -> Policy:
        return parse_baseline(
            self.proposed.policy_version.document, is_limited=self.proposed.only_matching_rules
        )

    @property
    def ignores_author_exclusion(self) -> bool:
        """Whether the document excludes authors, although the baseline leaves that to each project."""
        separation = self.proposed.policy_version.document.get("separation_of_duties", {})
        return self.proposed.only_matching_rules and separation.get("authors") == "exclude"


def build_baseline_proposal(
    policy_version: PolicyVersion,
    *,
    tiers: Collection[str] | None = None,
    risk_tiers: Collection[str] | None = None,
    projects: Sequence[Project] | None = None,
    require_protection: bool | None = None,
    only_matching_rules: bool | None = None,
    by: User,
) -> BaselineProposal:
    """Apply the arguments to the active baseline. None keeps a value; an empty list selects everything.

    Raises:
        InvalidInput: a tier or risk tier is unknown, or ``by`` cannot see a project.
        InvalidPolicy: the policy cannot be a baseline for these environments.
    """
    if policy_version.policy.project_id:
        raise InvalidPolicy.for_field("policy", "A project's own policy cannot be a baseline.")
    current = BaselinePolicy.objects.active().filter(policy=policy_version.policy_id).first()
    base = current or BaselinePolicy()
    proposed = BaselinePolicy(
        policy_id=policy_version.policy_id,
        policy_version=policy_version,
        tiers=base.tiers if tiers is None else _clean("tiers", tiers, Tier.values),
        risk_tiers=(
            base.risk_tiers
            if risk_tiers is None
            else _clean("risk_tiers", risk_tiers, RiskTier.values)
        ),
        project_ids=base.project_ids if projects is None else _project_ids(projects, base, by),
        require_protection=(
            base.require_protection if require_protection is None else require_protection
        ),
        only_matching_rules=(
            base.only_matching_rules if only_matching_rules is None else only_matching_rules
        ),
        activated_by=by,
    )
    _validate_policy(proposed)
    return BaselineProposal(current, proposed)


def describe_baseline_state(baseline: BaselinePolicy) -> dict[str, Any]:
    """Return everything that defines the baseline, for comparison and for the reviewer's diff."""
    summary = summarize_for_review(baseline.policy_version.document)
    if baseline.only_matching_rules:
        summary["required approvals"].pop("all rules apply to", None)
    return {
        "version": baseline.policy_version.number,
        "tiers": baseline.tiers or "all",
        "risk tiers": baseline.risk_tiers or "all",
        "project IDs": baseline.project_ids or "all",
        "require protection": baseline.require_protection,
        # Omitted if it is off, so that proposals from before this setting still apply.
        **({"only matching rules": True} if baseline.only_matching_rules else {}),
        "policy": summary,
    }


def _clean(field: str, values: Collection[str], allowed: Sequence[str]) -> list[str]:
    if unknown := set(values) - set(allowed):
        raise InvalidInput.for_field(
            field, f"{min(unknown)!r:.80} is not one of: {', '.join(allowed)}."
        )
    return [value for value in allowed if value in values]


def _project_ids(projects: Sequence[Project], base: BaselinePolicy, by: User) -> list[int]:
    """Keep the projects that are hidden from the user, who cannot have meant to remove them."""
    if not projects:
        return []
    visible = set(Project.objects.visible_to(by).values_list("pk", flat=True))
    selected = {project.pk for project in projects}
    if not selected <= visible:
        raise InvalidInput.for_field(
            "projects", "You can only select projects that you have access to."
        )
    return sorted(selected | (set(base.project_ids) - visible))


def _validate_policy(baseline: BaselinePolicy) -> None:
    version = baseline.policy_version
    policy = prefix_with_baseline_name(version.policy.name, Policy.from_document(version.document))
    [requires] = policy.baseline_requires
    for gate in policy.gates:
        if reads_environment_name(gate.expression):
            raise InvalidPolicy.for_field(
                "version",
                f"The gate {gate.name} reads environment.name. Projects choose their own environment "
                "names, so a baseline cannot depend on them. Limit the baseline by tier instead.",
            )
    names = [*(gate.name for gate in policy.gates), *map(requires.gate_name, requires.verified_in)]
    if too_long := [name for name in names if len(name) > MAX_GATE_NAME_LENGTH]:
        raise InvalidPolicy.for_field(
            "version",
            f"The gate name {too_long[0]} has {len(too_long[0])} characters, but the limit is "
            f"{MAX_GATE_NAME_LENGTH}. Shorten the name of the gate or of the policy.",
        )
    prerequisites = Environment.objects.in_use().with_names(requires.verified_in)
    if (baseline.selector.environments() & prerequisites).exists():
        raise InvalidPolicy.for_field(
            "tiers",
            f"{version} requires a release to be verified in {', '.join(requires.verified_in)} first, but "
            "would also apply there, so nothing could be deployed. Limit the baseline to later tiers.",
        )
