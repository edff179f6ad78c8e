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
    """Connect a CI system so that its deployments wait for the project's change requests.

    Raises:
        NotPermitted: the user lacks ``manage_project``.
        InvalidInput: a field is invalid.
    """
    require(Permission.MANAGE_PROJECT, by, project)
    ci_system = known_systems().get(system)
    if ci_system is None:
        raise InvalidInput.of(
            "system", f"Unknown CI system. Use one of {', '.join(known_systems())}."
        )
    connection = GateConnection(
        project=project,
        system=system,
        url=url.strip().rstrip("/"),
        account=account.strip(),
        environment=_environment(project, environment) if environment else None,
        secret=secret,
        credentials=credentials,
        created_by=by,
    )
    ci_system.check(connection)
    if connection.url:
        try:
            check_url(connection.url)
        except OutgoingRefused as error:
            raise InvalidInput.of("url", error.sentence) from error
    for name in ("secret", "credentials"):
        if getattr(connection, name) and not SECRET_NAME.fullmatch(getattr(connection, name)):
            raise InvalidInput.of(
                name,
                "Enter the name of a mounted secret file, not its content or path.",
            )
    bind_secret(credentials_ref(connection), field="credentials", by=by)
    bind_secret(verification_ref(connection), field="secret", by=by)
    connection.save(force_insert=True)
    record(
        GateEvent.CONNECTED,
        subject=connection,
        by=by,
        system=ci_system.title,
        place=connection.url or "any address",
    )
    return connection


def _environment(project: Project, name: str) -> Environment:
    environment = project.environments.in_use().filter(name__now_or_formerly=name).first()
    if environment is None:
        raise InvalidInput.of("environment", f"{project.slug} has no environment {name}.")
    return environment
