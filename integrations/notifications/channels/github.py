"""GitHub commit statuses: pull requests show how the change request with their commit stands.

docs.github.com, "REST API endpoints for commit statuses": any token that may write statuses, on every plan; a
status of the same context replaces the one before. 422 says that the repository has no such commit.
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
    """One line a commit and environment: ``gatehouse/production``."""

    name = "github"
    title = "GitHub commit status"
    help = (
        "Give the repository's address in the API, https://api.github.com/repos/OWNER/NAME, and the name of "
        "the file with a token that may write commit statuses."
    )
    position = 45
    needs = ("address", "secret")
    joins = False

    def check(self, wanted: Subscription) -> None:
        """A repository."""
        super().check(wanted)
        try:
            check_url(wanted.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error
        if "/repos/" not in wanted.address:
            raise InvalidInput.of("address", self.help)

    def place(self, to: Subscription) -> str:
        """The repository."""
        return f"GitHub {to.address.rpartition('/repos/')[2]}"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Tell of the change request; a test only looks whether the repository is there."""
        (message,) = messages
        number = message.thread.removeprefix("CR-")
        if not number.isdecimal():
            ask_github(to, "", final=())
            return "GitHub knows the repository."
        related = ChangeRequest.objects.select_related("environment", "release")
        return self.tell(to, related.get(pk=int(number)))

    def tell(self, to: Subscription, request: ChangeRequest) -> str:
        """Write to each commit that the release has from there."""
        versions = request.release.artifact_versions.exclude(commit="")
        written = []
        for commit in sorted(set(versions.values_list("commit", flat=True))):
            try:
                self.write(to, request, commit)
            except Refused:
                continue  # of another repository
            written.append(commit[:12])
        return f"Written to {', '.join(written)}." if written else "No commit of it is there."

    def write(self, to: Subscription, request: ChangeRequest, commit: str) -> None:
        """Write the status of one commit."""
        ask_github(to, f"/statuses/{commit}", status_of(request))


def ask_github(
    to: Subscription, path: str, body: Any = b"", *, final: Collection[int] = (404, 422)
) -> Answer:
    """Post the body below the repository's address; without one, read what is there."""
    token = load_secret(CHANNEL.secret_ref(to))
    url, method = f"{to.address.rstrip('/')}{path}", "POST" if body else "GET"
    return call(url, body, github.api_headers(token), method=method, final=final, hidden=[token])


def status_of(request: ChangeRequest) -> dict[str, str]:
    """Return the status."""
    state = ChangeRequestState(request.state)
    said = f"{request.label}: {held_up_by(request) or state.label}"
    return {
        "state": _STATES.get(state) or ("failure" if state in STUCK else "pending"),
        "target_url": page(address_of(request.number)),
        "description": shortened(said, _LONGEST),
        "context": f"gatehouse/{request.environment.name}",
    }


CHANNEL: Final = GitHubStatus()
