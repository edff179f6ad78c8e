"""Create and update retraining triggers."""

import re
from dataclasses import dataclass, field
from typing import Any, Final

from django.db import transaction

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.db.validation import check_fields, format_field_changes, reject_duplicates
from catalog.models import Project, User
from catalog.permissions import Permission, require_permission
from catalog.secrets.binding import bind_secret
from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.governance import Safeguard, governed
from common.http.guard import check_url
from common.triggers.credentials import find_app_error, uses_github_app
from common.triggers.kinds import KINDS_WITH_REF, find_address_error
from models_registry.audit_events import RetrainingEvent
from models_registry.clients.secrets import get_trigger_secret_ref
from models_registry.errors import InvalidTrigger
from models_registry.models import RegisteredModel, RetrainingTrigger, TriggerKind

TRIGGER_FIELDS: Final = (
    "kind", "address", "ref", "secret", "parameters", "cooldown_seconds", "timeout_seconds", "is_active",
)  # fmt: skip
MAX_PARAMETERS: Final = 20
MAX_PARAMETER_LENGTH: Final = 1000
_PARAMETER_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,99}")
_RESERVED_PREFIX: Final = "gatehouse_"


@dataclass(frozen=True, kw_only=True)
class TriggerSpec:
    """Settings of a trigger. The fields match :class:`RetrainingTrigger`."""

    kind: str
    address: str
    ref: str = ""
    secret: str = ""
    parameters: dict[str, str] = field(default_factory=dict)
    cooldown_seconds: int = 6 * 3600
    timeout_seconds: int = 24 * 3600
    is_active: bool = True


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def create_trigger(
    project: Project, model: RegisteredModel | None, spec: TriggerSpec, *, by: User
) -> RetrainingTrigger:
    """Create a trigger for the model, or the project's default trigger if ``model`` is None.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidTrigger, InvalidInput: A field is invalid.
        AlreadyExists: A trigger already exists.
    """
    project = lock_row(project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    if model is not None and model.registry.project_id != project.pk:
        raise InvalidTrigger.for_field("model", f"The model does not belong to project {project}.")
    trigger = RetrainingTrigger(project=project, model=model, created_by=by)
    _apply_spec(trigger, spec)
    _validate_trigger(trigger)
    bind_secret(get_trigger_secret_ref(trigger), field="secret", by=by)
    with reject_duplicates("model", f"A trigger for {trigger.whose} already exists."):
        trigger.save(force_insert=True)
    record(
        RetrainingEvent.TRIGGER_CREATED,
        subject=trigger,
        by=by,
        whose=trigger.whose,
        kind=trigger.get_kind_display(),
        host=check_url(trigger.address),
        **_get_audit_facts(trigger),
    )
    return trigger


@governed(Safeguard.ONLY_TIGHTENS)
@transaction.atomic(durable=True)
def update_retraining_trigger(
    trigger: RetrainingTrigger, spec: TriggerSpec, *, by: User
) -> RetrainingTrigger:
    """Update a trigger. Open requests continue with the new settings.

    Raises:
        NotPermitted: The user lacks ``manage_project``.
        InvalidTrigger, InvalidInput: A field is invalid.
    """
    project = lock_row(trigger.project)
    require_permission(Permission.MANAGE_PROJECT, by, project)
    trigger = lock_row(trigger)
    before = {name: getattr(trigger, name) for name in TRIGGER_FIELDS}
    _apply_spec(trigger, spec)
    _validate_trigger(trigger)
    changed = {
        name: [old_value, getattr(trigger, name)]
        for name, old_value in before.items()
        if old_value != getattr(trigger, name)
    }
    if not changed:
        return trigger
    if changed.keys() & {"kind", "address", "secret"}:
        bind_secret(get_trigger_secret_ref(trigger), field="secret", by=by)
    trigger.save(update_fields=TRIGGER_FIELDS)
    record(
        RetrainingEvent.TRIGGER_CHANGED,
        subject=trigger,
        by=by,
        whose=trigger.whose,
        what=format_field_changes(
            {name: [_format_value(a), _format_value(b)] for name, (a, b) in changed.items()}
        ),
        **_get_audit_facts(trigger),
    )
    return trigger


def _apply_spec(trigger: RetrainingTrigger, spec: TriggerSpec) -> None:
    for name in TRIGGER_FIELDS:
        setattr(trigger, name, getattr(spec, name))
    if trigger.kind != TriggerKind.WEBHOOK:
        trigger.address = trigger.address.rstrip("/")
    if trigger.kind not in KINDS_WITH_REF:
        trigger.ref = ""


def _validate_trigger(trigger: RetrainingTrigger) -> None:
    check_fields(trigger, "kind", "address", "ref", "secret", "cooldown_seconds", "timeout_seconds")
    if error := find_address_error(TriggerKind(trigger.kind), trigger.address):
        raise InvalidTrigger.for_field("address", error)
    if trigger.kind in KINDS_WITH_REF and not trigger.ref:
        raise InvalidTrigger.for_field(
            "ref", "Enter the branch or tag to run the pipeline on, such as main."
        )
    _check_secret(trigger)
    _check_parameters(trigger.parameters)


def _check_secret(trigger: RetrainingTrigger) -> None:
    """A trigger that has lost its access to the App can still be turned off."""
    if uses_github_app(trigger.kind, trigger.secret):
        if trigger.is_active and (error := find_app_error(trigger.project_id, trigger.address)):
            raise InvalidTrigger.for_field("secret", error)
    elif not is_own_secret(trigger.project, trigger.secret):
        raise InvalidTrigger.for_field("secret", describe_own_secrets(trigger.project))


def _check_parameters(parameters: object) -> None:
    if not isinstance(parameters, dict) or len(parameters) > MAX_PARAMETERS:
        raise InvalidTrigger.for_field(
            "parameters", f"Enter at most {MAX_PARAMETERS} parameters, each with a string value."
        )
    for name, value in parameters.items():
        if not isinstance(name, str) or not _PARAMETER_NAME.fullmatch(name):
            raise InvalidTrigger.for_field(
                "parameters",
                f"Invalid parameter name {name!r:.80}. Use letters, digits and underscores.",
            )
        if name.lower().startswith(_RESERVED_PREFIX):
            raise InvalidTrigger.for_field(
                "parameters",
                f"Cannot use the parameter name {name} because the prefix {_RESERVED_PREFIX} is reserved.",
            )
        if (
            not isinstance(value, str)
            or len(value) > MAX_PARAMETER_LENGTH
            or not value.isprintable()
        ):
            raise InvalidTrigger.for_field(
                "parameters",
                f"The value of {name} must be a single line of at most {MAX_PARAMETER_LENGTH} characters.",
            )


def _get_audit_facts(trigger: RetrainingTrigger) -> dict[str, Any]:
    """Return the settings for the audit event. Includes the secret's name, never its value."""
    return {
        "secret": trigger.secret,
        "parameters": sorted(trigger.parameters),
        "cooldown_seconds": trigger.cooldown_seconds,
        "timeout_seconds": trigger.timeout_seconds,
        "is_active": trigger.is_active,
    }


def _format_value(value: object) -> object:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, dict):
        return ", ".join(f"{name}={text}" for name, text in sorted(value.items()))
    return value
