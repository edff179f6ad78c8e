"""The executor for webhook targets."""

from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import parse_qsl, urlsplit

from catalog.secrets.stored import describe_own_secrets, is_own_secret
from common.http.addresses import normalize_url
from common.http.guard import (
    OutboundConnectError,
    OutboundHostUnavailable,
    OutboundRequestBlocked,
    check_url,
    find_route,
)
from deployments.audit_events import DeploymentEvent
from deployments.errors import InvalidTarget
from deployments.executors.destinations import Destination
from deployments.executors.fields import AddressField, SecretField
from deployments.executors.port import (
    Document,
    Done,
    PermanentError,
    PlannedStep,
    TransientError,
    Waits,
)
from deployments.executors.reported import ReportedExecutor
from deployments.executors.secrets import get_signing_secret_ref
from deployments.executors.watching import (
    WATCH_FIELDS,
    describe_watch,
    verification_steps,
    watch_statement,
)
from deployments.executors.webhook.delivery import get_signing_key, send_webhook
from deployments.executors.work import DeploymentBlocked, OutcomeUnknown, Work
from deployments.models import DeploymentStep, StepState, StepType, Target
from releases.models import ChangeRequest

HTTPS_PORT: Final = 443
URL_FIELD: Final = AddressField(
    name="webhook_url",
    label="Webhook URL",
    help="the URL that receives the signed request.",
    longest=500,
)
SECRET_FIELD: Final = SecretField(
    name="webhook_secret",
    label="Webhook secret",
    help="the key that signs the request.",
    for_clients="The name of the project secret or file that contains the signing secret.",
)


class WebhookExecutor(ReportedExecutor):
    """Delegates the deployment to an external system. A rejected webhook is assumed to change nothing."""

    kind = "webhook"
    title = "Webhook"
    help = "an external system deploys and reports the result"
    adverb = "by a webhook"
    position = 20
    fields = (URL_FIELD, SECRET_FIELD, *WATCH_FIELDS)
    longest_seconds = 7 * 24 * 3600  # external systems can be slow
    has_dry_run = True
    stop_limit = "Gatehouse cannot stop the system that received the webhook. Its operators can."

    def check(self, target: Target) -> None:
        """Require an allowed URL and a secret that belongs to the project."""
        try:
            check_url(target.webhook_url)
        except OutboundRequestBlocked as rejected:
            raise InvalidTarget.for_field(URL_FIELD.name, rejected.message) from rejected
        project = target.environment.project
        if not is_own_secret(project, target.webhook_secret):
            raise InvalidTarget.for_field(SECRET_FIELD.name, describe_own_secrets(project))
        super().check(target)

    def destinations(self, target: Target) -> list[Destination]:
        """Return the receiver and the key. Orders signed with a key can be forwarded to any receiver."""
        url = target.webhook_url
        query = frozenset(parse_qsl(urlsplit(url).query.lower()))
        return [
            Destination(f"webhook {normalize_url(url)}", "the webhook URL", labels=query),
            Destination("signing key", "the signing secret", secret=get_signing_secret_ref(target)),
            *super().destinations(target),
        ]

    def in_words(self, target: Target) -> str:
        """Show only the host, because the rest of the URL may contain a secret."""
        return (
            f"a webhook at {check_url(target.webhook_url)}{describe_watch(watch_statement(target))}"
        )

    def signed(self, target: Target) -> Document:
        """Return the URL, the name of the secret and the watch settings."""
        return {
            "url": target.webhook_url,
            "secret": target.webhook_secret,
            **super().signed(target),
        }

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"webhook {signed['url']}{describe_watch(signed)}, revision {signed['revision']}"

    def endpoint(self, target: Target) -> str:
        return urlsplit(target.webhook_url).netloc

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Check the secret and resolve the host.

        No webhook is sent, because receivers have no dry-run mode.
        """
        get_signing_key(target)
        host = check_url(target.webhook_url)
        try:
            find_route(host, urlsplit(target.webhook_url).port or HTTPS_PORT)
        except OutboundHostUnavailable as unavailable:
            raise TransientError(unavailable.message) from unavailable
        except OutboundRequestBlocked as rejected:
            raise PermanentError(rejected.message) from rejected
        return f"{host} resolves and the signing secret is readable. No webhook was sent."

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Send the webhook, then wait for the result."""
        return [
            PlannedStep(StepType.CALL, "Send the webhook"),
            PlannedStep(StepType.ATTEST, "Wait for the result"),
            *verification_steps(target),
        ]

    def advance(self, work: Work) -> Done | Waits:
        """Send the webhook, unless it was already accepted."""
        for step in work.open(StepType.CALL):
            _call_if_cleared(work, step)
            host = check_url(work.target.webhook_url)
            work.done(
                step, f"{host} accepted the webhook.", event=DeploymentEvent.WEBHOOK_SENT, host=host
            )
        return super().advance(work)


def _call_if_cleared(work: Work, step: DeploymentStep) -> None:
    """Call the receiver, and track whether an unanswered call may have reached it."""
    may_have_arrived = step.record.get("may_have_arrived", step.state == StepState.RUNNING)
    try:
        work.require_clearance()
        work.begin(step)
    except DeploymentBlocked as error:
        if not may_have_arrived:
            raise
        raise OutcomeUnknown(
            f"{error.sentence} An earlier call may have reached the executor, so check what is deployed."
        ) from error
    work.remember(step, may_have_arrived=True)
    try:
        send_webhook(work)
    except TransientError as error:
        if isinstance(error.__cause__, OutboundConnectError):
            work.remember(step, may_have_arrived=may_have_arrived)
        raise


EXECUTOR: Final = WebhookExecutor()
