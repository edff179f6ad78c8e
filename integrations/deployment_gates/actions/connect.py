"""Connect a CI system to a project."""

from django.db import transaction

from audit.outgoing import OutgoingRefused, check_url
from audit.record import record
from audit.webhooks import SECRET_NAME
from catalog.errors import InvalidInput
from catalog.models import Environment, Project, User
from catalog.permissions import Permission, require
from catalog.secrets.binding import bind_secret
from integrations.deployment_gates.audit_events import GateEvent
from integrations.deployment_gates.models import GateConnection
from integrations.deployment_gates.registry import known_systems
from integrations.deployment_gates.secrets import credentials_ref, verification_ref


@transaction.atomic(durable=True)
def connect(
    project: Project,
    *,
    system: str,
    url: str = "",
    account: str = "",
    environment: str = "",
    secret: str = "",
    credentials: str = "",
    by: User,
) -> GateConnection:
    """Let a CI system's deployments wait for change requests of the project.

    Raises:
        NotPermitted: without ``manage_project``.
        InvalidInput: a field does not fit.
    """
    require(Permission.MANAGE_PROJECT, by, project)
    found = known_systems().get(system)
    if found is None:
        raise InvalidInput.of("system", f"Use one of {', '.join(known_systems())}.")
    made = GateConnection(
        project=project,
        system=system,
        url=url.strip().rstrip("/"),
        account=account.strip(),
        environment=_environment(project, environment) if environment else None,
        secret=secret,
        credentials=credentials,
        created_by=by,
    )
    found.check(made)
    if made.url:
        try:
            check_url(made.url)
        except OutgoingRefused as error:
            raise InvalidInput.of("url", error.sentence) from error
    for name in ("secret", "credentials"):
        if getattr(made, name) and not SECRET_NAME.fullmatch(getattr(made, name)):
            raise InvalidInput.of(
                name,
                "Give the name of a file that the operator mounts, not its content or path.",
            )
    bind_secret(credentials_ref(made), field="credentials", by=by)
    bind_secret(verification_ref(made), field="secret", by=by)
    made.save(force_insert=True)
    record(
        GateEvent.CONNECTED,
        subject=made,
        by=by,
        system=found.title,
        place=made.url or "any address",
    )
    return made


def _environment(project: Project, name: str) -> Environment:
    found = project.environments.in_use().filter(name__now_or_formerly=name).first()
    if found is None:
        raise InvalidInput.of("environment", f"{project.slug} has no environment {name}.")
    return found
