"""Jira: the issues that a release names show the change request and how it stands.

Remote issue links (developer.atlassian.com, "Jira REST API for Remote Issue Links"): the same ``globalId``
again updates the link. Cloud and Data Center have it in version 2 of the API alike.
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
    """Issues are named in the release's notes or the request's reason: ``PAY-123``."""

    name = "jira"
    title = "Jira"
    help = (
        "Give the site's address, and the name of the file with user:token of an account that may link "
        "issues. Issues are found by their keys in the release's notes and in the reason."
    )
    position = 50
    needs = ("address", "secret")
    joins = False

    def check(self, wanted: Subscription) -> None:
        """An address that may be called."""
        super().check(wanted)
        try:
            check_url(wanted.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error

    def place(self, to: Subscription) -> str:
        """The site."""
        return f"Jira at {to.address}"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Link the change request in every issue, or bring the links up to date."""
        (message,) = messages
        headers = {"authorization": authorization(self.secret_ref(to))}
        site = to.address.rstrip("/")
        if not message.thread:  # a test
            call(f"{site}/rest/api/2/myself", b"", headers, method="GET", final=())
            return "Jira knows the account."
        request = request_of(message)
        link, linked = link_to(request), []
        for key in issues_in(request):
            try:
                where = f"{site}/rest/api/2/issue/{key}/remotelink"
                call(where, link, headers, final=(400, 404), hidden=list(headers.values()))
            except Refused:
                continue  # no issue, though it looks like one: UTF-8, SHA-256
            linked.append(key)
        return f"Linked in {', '.join(linked)}." if linked else "It names no issue."


def issues_in(request: ChangeRequest) -> list[str]:
    """Return what looks like an issue's key; our own names are none."""
    text = f"{request.ticket} {request.release.version} {request.release.notes} {request.reason}"
    found = dict.fromkeys(_KEY.findall(text))
    return [key for key in found if not key.startswith("CR-")][:_MOST]


def link_to(request: ChangeRequest) -> dict[str, Any]:
    """Return the link: struck through when the change request has ended."""
    state = request.get_state_display()
    where = f"{request.release.version} to {request.environment.name}"
    return {
        "globalId": name_of(request),
        "relationship": "is released by",
        "object": {
            "url": page(address_of(request.number)),
            "title": f"{request.label}: {where}",
            "summary": shortened(f"{state}. {request.reason}", 250),
            "status": {"resolved": request.state in FINAL, "icon": {"title": state}},
        },
    }


CHANNEL: Final = Jira()
