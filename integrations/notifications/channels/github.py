"""GitHub commit statuses, which show a change request's state on pull requests.

Source: docs.github.com, "REST API endpoints for commit statuses". They work on every plan with any
token that can write statuses. A new status replaces the previous one with the same context. HTTP
422 means that the commit is not in the repository.
"""

from collections.abc import Collection, Sequence
from typing import Any, Final

from audit.outgoing import Answer, OutgoingRefused, check_url
from catalog.errors import InvalidInput
from common import github
from integrations.calling import Refused, call, load_secret
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message, page, shortened
from integrations.notifications.models import Subscription
from releases.models import ChangeRequest
from releases.rows import address_of, held_up_by
from releases.states import STUCK, ChangeRequestState

_LONGEST: Final = 140
_STATES: Final = {
    ChangeRequestState.DEPLOYED: "success",
    ChangeRequestState.APPROVED: "success",
    ChangeRequestState.BLOCKED: "failure",
    ChangeRequestState.ERRORED: "error",
}


class GitHubStatus(Channel):
    """Writes one status per commit and environment, such as ``gatehouse/production``."""

    name = "github"
    title = "GitHub commit status"
    help = (
        "Enter the repository's API URL (https://api.github.com/repos/OWNER/NAME) and the name "
        "of a secret file with a token that can write commit statuses."
    )
    position = 45
    needs = ("address", "secret")
    joins = False

    def check(self, subscription: Subscription) -> None:
        """Check that the address is an allowed repository API URL."""
        super().check(subscription)
        try:
            check_url(subscription.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error
        if "/repos/" not in subscription.address:
            raise InvalidInput.of("address", self.help)

    def place(self, subscription: Subscription) -> str:
        """Return the repository name."""
        return f"GitHub {subscription.address.rpartition('/repos/')[2]}"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Publish the change request's state. A test message only checks repository access."""
        (message,) = messages
        number = message.thread.removeprefix("CR-")
        if not number.isdecimal():
            ask_github(subscription, "", final=())
            return "The GitHub repository is accessible."
        related = ChangeRequest.objects.select_related("environment", "release")
        return self.tell(subscription, related.get(pk=int(number)))

    def tell(self, subscription: Subscription, request: ChangeRequest) -> str:
        """Write to each of the release's commits that is in this repository."""
        versions = request.release.artifact_versions.exclude(commit="")
        written = []
        for commit in sorted(set(versions.values_list("commit", flat=True))):
            try:
                self.write(subscription, request, commit)
            except Refused:
                continue  # the commit belongs to another repository
            written.append(commit[:12])
        return (
            f"Updated commits {', '.join(written)}."
            if written
            else "The release has no commits in this repository."
        )

    def write(self, subscription: Subscription, request: ChangeRequest, commit: str) -> None:
        """Write the status of one commit."""
        ask_github(subscription, f"/statuses/{commit}", status_of(request))


def ask_github(
    subscription: Subscription, path: str, body: Any = b"", *, final: Collection[int] = (404, 422)
) -> Answer:
    """POST the body to a path under the repository's API URL, or GET it if there is no body."""
    token = load_secret(CHANNEL.secret_ref(subscription))
    url, method = f"{subscription.address.rstrip('/')}{path}", "POST" if body else "GET"
    return call(url, body, github.api_headers(token), method=method, final=final, hidden=[token])


def status_of(request: ChangeRequest) -> dict[str, str]:
    """Return the commit status payload for a change request."""
    state = ChangeRequestState(request.state)
    description = f"{request.label}: {held_up_by(request) or state.label}"
    return {
        "state": _STATES.get(state) or ("failure" if state in STUCK else "pending"),
        "target_url": page(address_of(request.number)),
        "description": shortened(description, _LONGEST),
        "context": f"gatehouse/{request.environment.name}",
    }


CHANNEL: Final = GitHubStatus()
