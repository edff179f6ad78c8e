"""Link change requests from the Jira issues that they mention.

Source: developer.atlassian.com, "Jira REST API for Remote Issue Links". Posting the same
``globalId`` again updates the link. Cloud and Data Center both support it in API version 2.
"""

import re
from collections.abc import Sequence
from typing import Any, Final

from audit.outgoing import OutgoingRefused, check_url
from catalog.errors import InvalidInput
from integrations.calling import Refused, call
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message, page, shortened
from integrations.notifications.models import Subscription
from integrations.tickets.authorization import authorization
from integrations.tickets.subject import name_of, request_of
from releases.models import ChangeRequest
from releases.rows import address_of
from releases.states import FINAL

_KEY: Final = re.compile(r"\b[A-Z][A-Z0-9_]{1,20}-[1-9][0-9]{0,9}\b")
_MOST: Final = 20


class Jira(Channel):
    """Finds issue keys such as ``PAY-123`` in the release notes and the request's reason."""

    name = "jira"
    title = "Jira"
    help = (
        "Enter the site URL and the name of a secret file that contains user:token for an "
        "account that can link issues. Issue keys are read from the release notes and the change "
        "request's reason."
    )
    position = 50
    needs = ("address", "secret")
    joins = False

    def check(self, subscription: Subscription) -> None:
        """Check that the outbound guard allows the URL."""
        super().check(subscription)
        try:
            check_url(subscription.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error

    def place(self, subscription: Subscription) -> str:
        """Return the site URL."""
        return f"Jira at {subscription.address}"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Create or update the remote link in each mentioned issue."""
        (message,) = messages
        headers = {"authorization": authorization(self.secret_ref(subscription))}
        site = subscription.address.rstrip("/")
        if not message.thread:  # a test message
            call(f"{site}/rest/api/2/myself", b"", headers, method="GET", final=())
            return "Authenticated with Jira."
        request = request_of(message)
        link, linked = link_to(request), []
        for key in issues_in(request):
            try:
                url = f"{site}/rest/api/2/issue/{key}/remotelink"
                call(url, link, headers, final=(400, 404), hidden=list(headers.values()))
            except Refused:
                continue  # not an issue key, such as UTF-8 or SHA-256
            linked.append(key)
        return (
            f"Linked in {', '.join(linked)}."
            if linked
            else "The change request mentions no Jira issue."
        )


def issues_in(request: ChangeRequest) -> list[str]:
    """Return the strings that look like issue keys, excluding change request labels."""
    text = f"{request.ticket} {request.release.version} {request.release.notes} {request.reason}"
    keys = dict.fromkeys(_KEY.findall(text))
    return [key for key in keys if not key.startswith("CR-")][:_MOST]


def link_to(request: ChangeRequest) -> dict[str, Any]:
    """Return the remote link, which Jira strikes through once the change request has ended."""
    state = request.get_state_display()
    summary = f"{request.release.version} to {request.environment.name}"
    return {
        "globalId": name_of(request),
        "relationship": "is released by",
        "object": {
            "url": page(address_of(request.number)),
            "title": f"{request.label}: {summary}",
            "summary": shortened(f"{state}. {request.reason}", 250),
            "status": {"resolved": request.state in FINAL, "icon": {"title": state}},
        },
    }


CHANNEL: Final = Jira()
