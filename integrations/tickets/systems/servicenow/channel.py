"""Mirror each change request as a ServiceNow change, with updates as work notes.

Uses the Change Management API (``/api/sn_chg_rest/change``) and the Table API. Columns, choices and
state transitions vary by instance, so subscribers map values to their own columns. A change that
cannot be closed stays open with a note.
"""

import re
from collections.abc import Sequence
from string import Formatter
from typing import Any, Final

from audit.outgoing import OutgoingRefused, check_url
from catalog.errors import InvalidInput
from integrations.calling import Refused
from integrations.notifications.channel import Channel
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.tickets.subject import name_of, request_of
from integrations.tickets.systems.servicenow.instance import FACTS, Instance, columns_of
from releases.states import ChangeRequestState

_COLUMN: Final = re.compile(r"[a-z][a-z0-9_]{0,79}")
_CLOSED: Final = 3
_CANCELED: Final = 4
_CLOSES: Final = {
    ChangeRequestState.DEPLOYED: "successful",
    ChangeRequestState.FAILED: "unsuccessful",
    ChangeRequestState.ERRORED: "unsuccessful",
    ChangeRequestState.ROLLED_BACK: "unsuccessful",
}
_CANCELS: Final = frozenset(
    {
        ChangeRequestState.REJECTED,
        ChangeRequestState.EXPIRED,
        ChangeRequestState.WITHDRAWN,
        ChangeRequestState.SUPERSEDED,
    }
)


class ServiceNow(Channel):
    """Records changes in ServiceNow. The decision stays in Gatehouse."""

    name = "servicenow"
    title = "ServiceNow"
    help = (
        "Enter the instance URL and the name of a secret file that contains user:password for an "
        "account with the sn_change_write role. Add mandatory columns as options. A test message "
        "lists the columns that would be sent."
    )
    position = 60
    needs = ("address", "secret")
    joins = False
    takes_options = True

    def check(self, subscription: Subscription) -> None:
        """Check the URL, the column names and their placeholders."""
        super().check(subscription)
        try:
            check_url(subscription.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error
        for column, value in subscription.options.items():
            if not _COLUMN.fullmatch(column):
                raise InvalidInput.of(
                    "options",
                    f"{column!r:.80} is not a valid column. Use the column's name, not its label.",
                )
            _check_words(column, value)

    def place(self, subscription: Subscription) -> str:
        """Return the instance URL."""
        return f"ServiceNow at {subscription.address}"

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Create the change if necessary, then add a work note or close it."""
        (message,) = messages
        instance = Instance(subscription, self.secret_ref(subscription))
        if not message.thread:
            instance.find("gatehouse:none")
            columns = ", ".join(sorted(columns_of(subscription.options, dict.fromkeys(FACTS, "…"))))
            return f"Authenticated with ServiceNow. New changes will have these columns: {columns}."
        request = request_of(message)
        change = instance.find(name_of(request)) or instance.create(request)
        note = f"{message.title}\n{message.text}\n{message.url}"
        if closing := end_of(ChangeRequestState(request.state), note):
            try:
                instance.write(change["sys_id"], closing)
            except Refused as error:
                instance.write(change["sys_id"], {"work_notes": note})
                return f"Added a work note to {change['number']}, but could not close it: {error.sentence}"
            ended = "canceled" if closing["state"] == _CANCELED else "closed"
            return f"{change['number']} is {ended}."
        instance.write(change["sys_id"], {"work_notes": note})
        return f"Added a work note to {change['number']}."


def end_of(state: ChangeRequestState, note: str) -> dict[str, Any]:
    """Return the columns that close or cancel the change; empty if it stays open."""
    if close_code := _CLOSES.get(state):
        return {"state": _CLOSED, "close_code": close_code, "close_notes": note}
    return {"state": _CANCELED, "work_notes": note} if state in _CANCELS else {}


def _check_words(column: str, value: str) -> None:
    try:
        placeholders = {
            placeholder
            for _, placeholder, _, _ in Formatter().parse(value)
            if placeholder is not None
        }
    except ValueError:
        placeholders = {"{"}
    if unknown := placeholders - set(FACTS):
        supported = ", ".join(f"{{{placeholder}}}" for placeholder in FACTS)
        raise InvalidInput.of(
            "options",
            f"Unknown placeholder {{{min(unknown)}}} in {column}. Use one of {supported}.",
        )


CHANNEL: Final = ServiceNow()
