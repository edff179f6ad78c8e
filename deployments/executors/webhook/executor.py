"""Webhook: somebody outside is called, and reports."""

from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from audit.outgoing import (
    OutgoingRefused,
    OutgoingUnavailable,
    OutgoingUnreached,
    check_url,
    resolve,
)
from deployments.audit_events import DeploymentEvent
from deployments.errors import TargetRefused
from deployments.executors.fields import AddressField, TargetField
from deployments.executors.port import (
    DefiniteNo,
    Document,
    Executor,
    NoAnswer,
    PlannedStep,
    Waits,
)
from deployments.executors.webhook.calling import call, secret_of
from deployments.executors.work import MayNotGoOn, OutcomeUnknown, Work
from deployments.models import DeploymentStep, StepState, StepVerb, Target
from releases.models import ChangeRequest

HTTPS: Final = 443
ADDRESS: Final = AddressField(
    name="webhook_url",
    label="Webhook address",
    help="where the signed request goes.",
    longest=500,
)
SECRET: Final = TargetField(
    name="webhook_secret",
    label="Webhook secret",
    help="the name of the file with the signing secret, never the secret.",
    longest=100,
    for_clients="Name of the file that holds the secret.",
    is_shown=False,
)


class WebhookExecutor(Executor):
    """Has it carried out by somebody who is called; who did not take the call has changed nothing."""

    kind = "webhook"
    title = "Webhook"
    help = "a program of yours is called and reports"
    adverb = "by a webhook"
    position = 20
    fields = (ADDRESS, SECRET)
    longest_seconds = 7 * 24 * 3600  # outside systems may be slow
    has_dry_run = True

    def check(self, target: Target) -> None:
        """The address may be called, and no project signs with another's secret."""
        try:
            check_url(target.webhook_url)
        except OutgoingRefused as refusal:
            raise TargetRefused.of(ADDRESS.name, refusal.sentence) from refusal
        slug = target.environment.project.slug
        if target.webhook_secret != slug and not target.webhook_secret.startswith(f"{slug}."):
            raise TargetRefused.of(
                SECRET.name,
                f"Name the file that holds the signing secret; its name is {slug!r} or begins with "
                f"'{slug}.', so that no project signs with another's secret.",
            )

    def in_words(self, target: Target) -> str:
        """Name the host: the rest of an address may hold what only the two sides know."""
        return f"a webhook at {check_url(target.webhook_url)}"

    def signed(self, target: Target) -> Document:
        """Who is called, and the name of the secret."""
        return {"url": target.webhook_url, "secret": target.webhook_secret}

    def signed_in_words(self, signed: Mapping[str, Any]) -> str:
        return f"webhook {signed['url']}, revision {signed['revision']}"

    def endpoint(self, target: Target) -> str:
        return urlsplit(target.webhook_url).netloc

    def dry_run(self, change_request: ChangeRequest, target: Target) -> str:
        """Look whether the call could be made. It is not made: executors know no call without effect."""
        secret_of(target)
        host = check_url(target.webhook_url)
        try:
            resolve(host, urlsplit(target.webhook_url).port or HTTPS)
        except OutgoingUnavailable as silence:
            raise NoAnswer(silence.sentence) from silence
        except OutgoingRefused as refusal:
            raise DefiniteNo(refusal.sentence) from refusal
        return f"{host} can be called; what it will say is not known before."

    def steps(self, change_request: ChangeRequest, target: Target) -> list[PlannedStep]:
        """Call, then wait for the report."""
        return [
            PlannedStep(StepVerb.CALL, "Call the executor"),
            PlannedStep(StepVerb.ATTEST, "Wait for the executor's report"),
        ]

    def advance(self, work: Work) -> Waits:
        """Call, unless the call was already taken."""
        for step in work.open(StepVerb.CALL):
            _call_if_cleared(work, step)
            host = check_url(work.target.webhook_url)
            work.done(step, f"{host} took the call.", event=DeploymentEvent.CALLED_OUT, host=host)
        return Waits()


def _call_if_cleared(work: Work, step: DeploymentStep) -> None:
    """Call the receiver, and track whether an unanswered call may have reached it."""
    may_have_arrived = step.record.get("may_have_arrived", step.state == StepState.RUNNING)
    try:
        work.require_clearance()
    except MayNotGoOn as error:
        if not may_have_arrived:
            raise
        raise OutcomeUnknown(
            f"{error.sentence} An earlier call may have reached the executor, so check what is deployed."
        ) from error
    work.begin(step)
    work.remember(step, may_have_arrived=True)
    try:
        call(work)
    except NoAnswer as error:
        if isinstance(error.__cause__, OutgoingUnreached):
            work.remember(step, may_have_arrived=may_have_arrived)
        raise


EXECUTOR: Final = WebhookExecutor()
