"""ServiceNow: a change for each change request, with its news as work notes.

Change Management API (``/api/sn_chg_rest/change``) and Table API. Columns, choices and which state may follow
which differ per installation: whoever subscribes maps our facts to their columns, and a change that they do
not let us close stays open with a note.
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
    """We decide, and they get a record that leads back here."""

    name = "servicenow"
    title = "ServiceNow"
    help = (
        "Give the instance's address, and the name of the file with user:password of an account with the "
        "role sn_change_write. Columns that your changes must have go into the options; the test says what "
        "would be sent."
    )
    position = 60
    needs = ("address", "secret")
    joins = False
    takes_options = True

    def check(self, wanted: Subscription) -> None:
        """Columns and facts that there are."""
        super().check(wanted)
        try:
            check_url(wanted.address)
        except OutgoingRefused as error:
            raise InvalidInput.of("address", error.sentence) from error
        for column, value in wanted.options.items():
            if not _COLUMN.fullmatch(column):
                raise InvalidInput.of(
                    "options", f"{column!r:.80} is no column: use its name, not its label."
                )
            _check_words(column, value)

    def place(self, to: Subscription) -> str:
        """The instance."""
        return f"ServiceNow at {to.address}"

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Make the change, or write into it what is new."""
        (message,) = messages
        instance = Instance(to, self.secret_ref(to))
        if not message.thread:
            instance.find("gatehouse:none")
            columns = ", ".join(sorted(columns_of(to.options, dict.fromkeys(FACTS, "…"))))
            return f"ServiceNow knows the account. A change gets: {columns}."
        request = request_of(message)
        there = instance.find(name_of(request)) or instance.create(request)
        news = f"{message.title}\n{message.text}\n{message.url}"
        if end := end_of(ChangeRequestState(request.state), news):
            try:
                instance.write(there["sys_id"], end)
            except Refused as refused:
                instance.write(there["sys_id"], {"work_notes": news})
                return f"{there['number']} has a note. It could not be closed: {refused.sentence}"
            ended = "canceled" if end["state"] == _CANCELED else "closed"
            return f"{there['number']} is {ended}."
        instance.write(there["sys_id"], {"work_notes": news})
        return f"{there['number']} has a note."


def end_of(state: ChangeRequestState, news: str) -> dict[str, Any]:
    """Return what ends the change: closed after it was carried out, canceled when it never will be."""
    if closes := _CLOSES.get(state):
        return {"state": _CLOSED, "close_code": closes, "close_notes": news}
    return {"state": _CANCELED, "work_notes": news} if state in _CANCELS else {}


def _check_words(column: str, value: str) -> None:
    try:
        words = {word for _, word, _, _ in Formatter().parse(value) if word is not None}
    except ValueError:
        words = {"{"}
    if unknown := words - set(FACTS):
        known = ", ".join(f"{{{word}}}" for word in FACTS)
        raise InvalidInput.of(
            "options", f"{column}: there is no {{{min(unknown)}}}. There are {known}."
        )


CHANNEL: Final = ServiceNow()
