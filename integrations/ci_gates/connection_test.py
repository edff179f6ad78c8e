"""Run connection tests in the notifier, the only process that reads mounted credentials."""

from collections.abc import Iterator
from dataclasses import asdict

from django.utils import timezone

from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from integrations.ci_gates.base import ConnectionCheck
from integrations.ci_gates.models import GateConnection
from integrations.ci_gates.registry import get_ci_systems
from integrations.ci_gates.secrets import get_verification_secret_ref, load_credentials
from integrations.outbound.client import IntegrationError


def queue_connection_test(connection: GateConnection) -> None:
    """Check the webhook secret, which only the web process reads, and leave the rest to the notifier."""
    connection.test_checks = [asdict(check) for check in _check_webhook(connection)]
    connection.test_requested_at, connection.tested_at = timezone.now(), None
    connection.save(update_fields=["test_checks", "test_requested_at", "tested_at"])


def run_pending_test(pk: int) -> None:
    """Run the connection's test, if one is pending. A newer request discards the result."""
    pending = GateConnection.objects.filter(pk=pk, test_requested_at__isnull=False)
    connection = pending.select_related("project").first()
    if connection is None:
        return
    checks = [*(connection.test_checks or ()), *map(asdict, _check_system(connection))]
    pending.filter(test_requested_at=connection.test_requested_at).update(
        test_checks=checks, test_requested_at=None, tested_at=timezone.now()
    )


def _check_webhook(connection: GateConnection) -> Iterator[ConnectionCheck]:
    if not connection.secret:
        return
    try:
        read_secret(get_verification_secret_ref(connection))
    except SecretUnreadable as error:
        yield ConnectionCheck("failed", str(error))
        return
    if connection.requests.exists():
        yield ConnectionCheck("passed", "The webhook secret is readable, and calls have arrived.")
    else:
        yield ConnectionCheck(
            "warning", "The webhook secret is readable, but no job has called the webhook URL yet."
        )


def _check_system(connection: GateConnection) -> Iterator[ConnectionCheck]:
    system = get_ci_systems()[connection.system]
    try:
        if connection.credentials:
            load_credentials(connection)
        yield from system.test_connection(connection)
    except IntegrationError as error:
        yield ConnectionCheck("failed", error.message)
    except AttributeError, LookupError, TypeError:
        yield ConnectionCheck(
            "failed",
            f"The response has an unexpected format. Check that the URL is that of {system.title}.",
        )
