"""Rename an environment. The old name remains as an alias (docs/adr/0036)."""

from django.db.models import Q, QuerySet

from audit.record import record
from catalog.audit_events import CatalogEvent
from catalog.environment_names import check_name_is_free
from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import Environment, Membership, User
from catalog.permissions import Permission, require
from catalog.protection.review import require_second_person, reviewed_action
from catalog.protection.rules import authorize_escape, describe_escape, review_permission
from catalog.validation import apply_changes, in_words
from deployments.closing import refuse_under_way
from models_registry.models import Finding
from releases.gates.references import reads_environment_name
from releases.models import ChangeRequest, Period, PeriodKind
from releases.policy_document import Policy
from releases.protection.rules import find_prerequisite_rules


@reviewed_action("rename_environment")
def rename_environment(environment: Environment, *, name: str, by: User) -> Environment:
    """Rename the environment.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: the name is invalid, or would change which rules apply.
        AlreadyExists: another environment of the project has or had the name.
        InvalidState: a change is in progress, and its approvals are for the old name.
        ApprovalRequired: the change needs a second user's approval and was saved as a proposal.
    """
    project = locked(environment.project)
    environment = locked(environment)
    require(Permission.MANAGE_PROJECT, by, project)
    before, names_before = environment.name, environment.names
    changed = apply_changes(environment, {"name": name})
    if not changed:
        return environment
    check_name_is_free(environment)
    refuse_under_way([environment])
    _refuse_other_rules(environment)
    if before not in environment.former_names and _is_known_by(environment, before):
        environment.former_names.append(before)
    environment.save(update_fields=["name", "former_names"])
    _review(environment, before, set(names_before) ^ set(environment.names), by)
    record(
        CatalogEvent.ENVIRONMENT_CHANGED,
        subject=environment,
        by=by,
        what=in_words(changed),
        changed=changed,
        former_names=environment.former_names,
        path=list(project.environments.order_by("position").values_list("name", flat=True)),
    )
    return environment


def _review(environment: Environment, old_name: str, moved_names: set[str], by: User) -> None:
    """Gaining or releasing a name changes which environment another one's policy requires first."""
    escaped, affected = [], []
    for other in environment.project.environments.all():
        rules = authorize_escape(find_prerequisite_rules(other, moved_names), [], by=by)
        escaped += rules
        if other.protected and (rules or other == environment):
            affected.append(other)
    if affected or any(rule.is_baseline for rule in escaped):
        require_second_person(
            summary=f"Rename {old_name} to {environment.name}",
            before={"name": old_name},
            after={"name": environment.name, **describe_escape(escaped)},
            permission=review_permission(escaped),
            project=environment.project,
            environments=affected,
        )


def _refuse_other_rules(environment: Environment) -> None:
    """Prevent a project manager from bypassing a policy or change window by renaming."""
    activation = environment.policy_activations.filter(ended_at=None).first()
    for gate in (
        Policy.from_document(activation.policy_version.document).gates if activation else ()
    ):
        if reads_environment_name(gate.expression):
            raise InvalidInput.of(
                "name",
                f"Gate {gate.name} of the active policy reads the environment name, so renaming "
                "could change its result. Activate a policy version that does not read the name "
                "first.",
            )
    window = _periods(environment, environment.name).filter(kind=PeriodKind.WINDOW).first()
    if window and environment.name not in environment.former_names:
        raise InvalidInput.of(
            "name",
            f"The change window {window.name} applies to environments named {environment.name} "
            "and would then apply to this one. Choose another name, or edit the window first.",
        )


def _is_known_by(environment: Environment, name: str) -> bool:
    """Return whether any record refers to the name. An unused name, such as a typo, is released."""
    return (
        ChangeRequest.objects.filter(environment=environment).exists()
        or Membership.objects.filter(environments=environment).exists()
        or Finding.objects.filter(environment=environment).exists()
        or _periods(environment, name).exists()
    )


def _periods(environment: Environment, name: str) -> QuerySet[Period]:
    in_project = Q(project_ids=[]) | Q(project_ids__contains=[environment.project_id])
    return Period.objects.standing().filter(in_project, environment_names__contains=[name])
