"""Link change requests from the Jira issues that they mention, and transition those issues."""

import re
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from typing import Any, Final

from catalog.errors import InvalidInput
from common.http.guard import OutboundRequestBlocked, check_url
from common.ticket_keys import ISSUE_KEY, LOOKALIKES, PROJECT_KEY
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import PermanentError
from integrations.outbound.text import build_absolute_url, truncate_text
from integrations.tickets.correlation import get_correlation_id, get_message_change_request
from integrations.tickets.systems.jira.client import JiraClient
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeKind, ChangeRequest
from releases.states import APPROVED_STATES, FINAL_STATES, STARTED_STATES, ChangeRequestState

_MAX_ISSUES: Final = 20
_PROJECTS_OPTION: Final = "projects"
_STATUS_OPTIONS: Final = ("on_approved", "on_deployed", "on_failed", "on_rejected")
_CURRENT_IN: Final[Mapping[str, Sequence[str]]] = {
    "approved": (*APPROVED_STATES, *STARTED_STATES),
    "deployed": (ChangeRequestState.DEPLOYED,),
}
"""A delayed message moves no issue once the request has left these states."""


class Jira(Channel):
    """Finds issue keys such as ``PAY-123`` in the request and its release notes."""

    name = "jira"
    title = "Jira"
    help = (
        "Enter the site URL and a secret for an account that can link issues: email:API token for "
        "Jira Cloud, or a personal access token for Data Center. For a token with scopes, the URL "
        "is https://api.atlassian.com/ex/jira/CLOUD_ID. Issue keys are read from the "
        "change request's ticket and reason, and from the release notes."
    )
    position = 50
    required_fields = ("address", "secret")
    supports_digests = False
    supports_options = True
    options_help = (
        "One per line. on_deployed = Done moves the issues to that status. projects = PAY, OPS "
        "ignores the issues of other Jira projects."
    )

    def validate(self, subscription: Subscription) -> None:
        """Check the URL and the options."""
        super().validate(subscription)
        try:
            check_url(subscription.address)
        except OutboundRequestBlocked as error:
            raise InvalidInput.for_field("address", error.message) from error
        for name, value in subscription.options.items():
            if problem := _find_option_problem(name, value, subscription.events):
                raise InvalidInput.for_field("options", problem)

    def describe_destination(self, subscription: Subscription) -> str:
        """Return the site URL."""
        return f"Jira at {subscription.address}"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Update each mentioned issue. If Jira rejects one, the delivery fails after the others."""
        (message,) = messages
        client = JiraClient(subscription.address, self.secret_ref(subscription))
        if not message.thread:  # a test message
            client.check_credentials()
            return "Authenticated with Jira."
        request = get_message_change_request(message)
        keys = find_issue_keys(request, subscription.options.get(_PROJECTS_OPTION, ""))
        link, status = build_remote_link(request), _choose_status(subscription, message, request)
        return _update_issues(client, keys, link, status)


def _update_issues(
    client: JiraClient, keys: Sequence[str], link: Mapping[str, Any], status: str
) -> str:
    linked, moved, unknown, rejections = [], [], [], []
    for key in keys[:_MAX_ISSUES]:
        try:
            client.link(key, link)
            linked.append(key)
            if status and client.transition(key, status):
                moved.append(key)
        except PermanentError as error:
            if error.status != HTTPStatus.NOT_FOUND:
                step = "move" if key in linked else "link"
                rejections.append(f"Could not {step} {key}: {error.message}")
            elif not key.startswith(LOOKALIKES):
                unknown.append(key)
    if (unknown or rejections) and not linked:
        # Jira treats a caller with an expired token as anonymous, and hides every issue.
        client.check_credentials()
    groups = {
        "Linked in": linked,
        f"Moved to {status}:": moved,
        "Not found, or hidden from the account:": unknown,
        f"Skipped, because the limit is {_MAX_ISSUES} issues:": keys[_MAX_ISSUES:],
    }
    results = [
        f"{title} {truncate_text(', '.join(group))}." for title, group in groups.items() if group
    ]
    summary = " ".join([*results, *rejections])
    if rejections:
        raise PermanentError(summary)
    return summary or "The change request mentions no Jira issue."


def find_issue_keys(request: ChangeRequest, projects: str) -> list[str]:
    """Return the strings that look like issue keys, of the listed projects if there are any."""
    text = f"{request.ticket} {request.release.version} {request.release.notes} {request.reason}"
    prefixes = tuple(f"{project}-" for project in re.findall(PROJECT_KEY, projects))
    keys = dict.fromkeys(ISSUE_KEY.findall(text))
    return [key for key in keys if key.startswith(prefixes or "") and not key.startswith("CR-")]


def _choose_status(subscription: Subscription, message: Message, request: ChangeRequest) -> str:
    """The issues of a rollback were released earlier or caused it, so they are never moved."""
    is_current = request.state in _CURRENT_IN.get(message.kind, (request.state,))
    if request.kind == ChangeKind.ROLLBACK or not is_current:
        return ""
    return str(subscription.options.get(f"on_{message.kind}", "")).strip()


def _find_option_problem(name: str, value: str, events: Sequence[str]) -> str:
    if name == _PROJECTS_OPTION:
        if re.fullmatch(rf"{PROJECT_KEY}(, *{PROJECT_KEY})*", value):
            return ""
        return f"{name} is {value!r:.80}. Enter Jira project keys, such as PAY, OPS."
    if name not in _STATUS_OPTIONS:
        return f"Unknown option {name!r:.80}. Use one of {', '.join(_STATUS_OPTIONS)}, {_PROJECTS_OPTION}."
    event = name.removeprefix("on_")
    return "" if event in events else f"{name} needs the {event} event. Select it too."


def build_remote_link(request: ChangeRequest) -> dict[str, Any]:
    """Return the remote link, which Jira strikes through once the change request has ended."""
    state = request.get_state_display()
    summary = f"{request.release.version} to {request.environment.name}"
    return {
        "globalId": get_correlation_id(request),
        "relationship": "is released by",
        "object": {
            "url": build_absolute_url(get_change_request_url(request.number)),
            "title": truncate_text(f"{request.label}: {summary}", 250),
            "summary": truncate_text(f"{state}. {request.reason}", 250),
            "status": {"resolved": request.state in FINAL_STATES, "icon": {"title": state}},
        },
    }


CHANNEL: Final = Jira()
