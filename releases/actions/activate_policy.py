"""Activate a published policy version in an environment."""

from django.db.models import Q
from django.utils import timezone

from audit.recording.record import record
from catalog.models import Environment, User
from catalog.permissions import Permission, require_permission
from catalog.protection.review import require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from releases.audit_events import ReleaseEvent
from releases.changes.reevaluation import mark_for_evaluation
from releases.errors import InvalidPolicy
from releases.gates.references import reads_environment_name
from releases.gates.tokens import tokenize_expression
from releases.models import PolicyActivation, PolicyVersion
from releases.policy.baselines.effective import EffectivePolicy, get_effective_policy
from releases.policy.document import Policy
from releases.policy.summary import summarize_for_review
from releases.protection.policy_strictness import is_at_least_as_strict


@governed(Safeguard.SECOND_PERSON)
@reviewed_action("activate_policy")
def activate_policy(
    environment: Environment, policy_version: PolicyVersion, *, by: User
) -> PolicyActivation:
    """Replace the active policy and re-evaluate open change requests against the new one.

    Raises:
        NotPermitted: ``by`` may not activate policies in this environment.
        InvalidPolicy: the version is a draft, or would block every new release.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    locked = (
        Environment.objects.select_for_update(of=("self",), no_key=True)
        .select_related("project")
        .get(pk=environment.pk)
    )
    require_permission(Permission.ACTIVATE_POLICY, by, locked)
    if policy_version.policy.project_id not in {None, locked.project_id}:
        raise InvalidPolicy.for_field("environment", "This policy belongs to another project.")
    if policy_version.state != PolicyVersion.State.PUBLISHED:
        raise InvalidPolicy.for_field("version", "Cannot activate a draft. Publish it first.")
    policy = Policy.from_document(policy_version.document)
    _check_former_names(policy, locked)
    if set(locked.names) & set(policy.requires.verified_in):
        raise InvalidPolicy.for_field(
            "environment",
            f"Cannot activate {policy_version} in {locked.name}: it requires releases to be "
            f"verified in {locked.name} first, so nothing new could be deployed. Activate it in a "
            "later environment.",
        )
    current = locked.policy_activations.filter(ended_at=None).first()
    if current is not None and current.policy_version_id == policy_version.pk:
        return current
    before = get_effective_policy(locked)
    is_stricter = is_at_least_as_strict(
        EffectivePolicy.of(policy_version, before.baseline_versions, before.limited), before
    )
    if locked.protected and not is_stricter:
        _require_review(locked, current.policy_version if current else None, policy_version)
    now = timezone.now()
    locked.policy_activations.filter(ended_at=None).update(ended_at=now)
    activation = PolicyActivation.objects.create(
        environment=locked, policy_version=policy_version, activated_by=by, is_stricter=is_stricter
    )
    record(
        ReleaseEvent.POLICY_ACTIVATED,
        subject=locked,
        by=by,
        policy=str(policy_version),
        digest=policy_version.digest,
        before=str(current.policy_version) if current else None,
    )
    mark_for_evaluation(Q(environment=locked))
    return activation


def _require_review(
    environment: Environment, old: PolicyVersion | None, new: PolicyVersion
) -> None:
    """A first policy also needs a review: until then, every change request is blocked."""
    require_second_approver(
        summary=f"Activate the policy {new} in {environment}",
        before={"policy": str(old), **summarize_for_review(old.document)} if old else {},
        after={"policy": str(new), **summarize_for_review(new.document)},
        permission=Permission.ACTIVATE_POLICY,
        project=environment.project,
        environments=[environment],
    )


def _check_former_names(policy: Policy, environment: Environment) -> None:
    """Reject a gate that tests for a former name of the environment; gates see only the current name."""
    for gate in policy.gates:
        texts = {
            token.text.strip("\"'")
            for token in tokenize_expression(gate.expression)
            if token.kind == "string"
        }
        former = texts.intersection(environment.other_names)
        if former and environment.name not in texts and reads_environment_name(gate.expression):
            raise InvalidPolicy.for_field(
                "environment",
                f"The gate {gate.name} tests for the environment name {min(former)}, but this "
                f"environment was renamed to {environment.name}. Add the new name to the gate, or "
                "use environment.tier.",
            )
