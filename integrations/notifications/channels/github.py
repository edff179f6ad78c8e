"""GitHub commit statuses, which show a change request's state on pull requests.

Source: docs.github.com, "REST API endpoints for commit statuses". They work on every plan with any
token that can write statuses. A new status replaces the previous one with the same context. HTTP
422 means that the commit is not in the repository.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any, ClassVar, Final

from catalog.errors import InvalidInput
from common import github
from common.http.guard import OutboundRequestBlocked, OutboundResponse, check_url
from integrations.github_app.access import find_assignment, use_repository_token
from integrations.github_app.models import RepositoryAssignment
from integrations.notifications.channel import CLOSING_EVENTS, Channel
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import PermanentError, TransientError, load_secret, send_request
from integrations.outbound.text import build_absolute_url, truncate_text
from releases.changes.list_rows import get_change_request_url, summarize_blockers
from releases.models import ChangeRequest
from releases.states import FINAL_STATES, UNSUCCESSFUL_STATES, ChangeRequestState

_MAX_DESCRIPTION_LENGTH: Final = 140
_GITHUB_STATES: Final = {
    ChangeRequestState.DEPLOYED: "success",
    ChangeRequestState.APPROVED: "success",
    ChangeRequestState.BLOCKED: "failure",
    ChangeRequestState.ERRORED: "error",
    ChangeRequestState.ROLLED_BACK: "failure",
    ChangeRequestState.WITHDRAWN: "error",
    ChangeRequestState.SUPERSEDED: "error",
}
_WITHOUT_RESULT: Final = (ChangeRequestState.WITHDRAWN, ChangeRequestState.SUPERSEDED)
_NOT_ASSIGNED: Final = (
    "This repository is not assigned to the subscription's project. Ask an administrator to assign it "
    "under Settings > GitHub App, or use a token."
)


class GitHubStatus(Channel):
    """Writes one status per commit and environment, such as ``gatehouse/production``."""

    name = "github"
    title = "GitHub commit status"
    help = (
        "Enter the repository's API URL (https://api.github.com/repos/OWNER/NAME). Without "
        "the GitHub App, add a token that can write commit statuses."
    )
    position = 45
    required_fields = ("address",)
    optional_fields = ("secret",)
    supports_digests = False
    closing_events: ClassVar[tuple[str, ...]] = CLOSING_EVENTS
    app_permissions: ClassVar[Mapping[str, str]] = {"statuses": "write"}

    def validate(self, subscription: Subscription) -> None:
        """Check that the address is an allowed repository API URL."""
        super().validate(subscription)
        try:
            check_url(subscription.address)
        except OutboundRequestBlocked as error:
            raise InvalidInput.for_field("address", error.message) from error
        if "/repos/" not in subscription.address:
            raise InvalidInput.for_field("address", self.help)
        if not subscription.secret and _find_assignment(subscription) is None:
            raise InvalidInput.for_field("secret", _NOT_ASSIGNED)

    def describe_destination(self, subscription: Subscription) -> str:
        """Return the repository name."""
        return f"GitHub {subscription.address.rpartition('/repos/')[2]}"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Publish the change request's state. A test message only checks repository access."""
        (message,) = messages
        number = message.thread.removeprefix("CR-")
        if not number.isdecimal():
            self.call_api(subscription, "", final=())
            return "The GitHub repository is accessible."
        related = ChangeRequest.objects.select_related("environment", "release")
        return self.publish(subscription, related.get(pk=int(number)))

    def publish(self, subscription: Subscription, request: ChangeRequest) -> str:
        """Write to each of the release's commits that is in this repository."""
        versions = request.release.artifact_versions.exclude(commit="")
        written = []
        for commit in sorted(set(versions.values_list("commit", flat=True))):
            try:
                self.write_status(subscription, request, commit)
            except PermanentError:
                continue  # the commit belongs to another repository
            written.append(commit[:12])
        return (
            f"Updated commits {', '.join(written)}."
            if written
            else "The release has no commits in this repository."
        )

    def write_status(self, subscription: Subscription, request: ChangeRequest, commit: str) -> None:
        current = _get_current_request(request, commit)
        status = build_commit_status(current, get_environment_name(subscription, request))
        self.call_api(subscription, f"/statuses/{commit}", status)

    def call_api(
        self,
        subscription: Subscription,
        path: str,
        body: Any = b"",
        *,
        final: Collection[int] = (404, 422),
    ) -> OutboundResponse:
        """POST the body to a path under the repository's API URL, or GET it if there is no body."""
        url, method = f"{subscription.address.rstrip('/')}{path}", "POST" if body else "GET"
        with self._use_token(subscription) as token:
            headers = github.build_github_headers(token)
            return send_request(url, body, headers, method=method, final=final, hidden=[token])

    def _use_token(self, subscription: Subscription) -> AbstractContextManager[str]:
        if subscription.secret:
            return nullcontext(load_secret(self.secret_ref(subscription)))
        if assignment := _find_assignment(subscription):
            return use_repository_token(assignment, self.app_permissions)
        raise TransientError(_NOT_ASSIGNED)


def _find_assignment(subscription: Subscription) -> RepositoryAssignment | None:
    return find_assignment(subscription.project_id, subscription.address)


def get_environment_name(subscription: Subscription, request: ChangeRequest) -> str:
    """Return the environment's name in GitHub, which has the project's prefix in a shared repository."""
    assignment = None if subscription.secret else _find_assignment(subscription)
    return f"{assignment.environment_prefix if assignment else ''}{request.environment.name}"


def _get_current_request(request: ChangeRequest, commit: str) -> ChangeRequest:
    """Return the request that the commit's status shows, so that an old one cannot replace it."""
    rows = ChangeRequest.objects.select_related("environment").filter(
        environment=request.environment_id, release__artifact_versions__commit=commit
    )
    return max(
        rows,
        key=lambda row: (
            row.state not in FINAL_STATES,
            row.state not in _WITHOUT_RESULT,
            row.number,
        ),
    )


def build_commit_status(request: ChangeRequest, environment: str) -> dict[str, str]:
    state = ChangeRequestState(request.state)
    description = f"{request.label}: {summarize_blockers(request) or state.label}"
    description += " (report-only)" if request.report_only else ""
    description += " (items not applied)" if request.not_applied else ""
    return {
        "state": _GITHUB_STATES.get(state)
        or ("failure" if state in UNSUCCESSFUL_STATES else "pending"),
        "target_url": build_absolute_url(get_change_request_url(request.number)),
        "description": truncate_text(description, _MAX_DESCRIPTION_LENGTH),
        "context": f"gatehouse/{environment}",
    }


CHANNEL: Final = GitHubStatus()
