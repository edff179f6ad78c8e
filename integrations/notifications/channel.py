"""What a channel says about itself."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import ClassVar

from audit.webhooks import SECRET_NAME
from catalog.errors import InvalidInput
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from integrations.notifications.message import Message, one_line
from integrations.notifications.models import Subscription


class Channel(ABC):
    """One file in ``channels``.

    Attributes:
        name: as the API and the rows have it.
        title: how people choose it.
        help: how to get what it needs, in one or two sentences.
        position: where it stands in lists.
        needs: of ``address`` and ``secret`` those that have to be given; ``takes`` those that may be.
        joins: whether several messages may leave as one list.
        takes_options: whether it reads ``options``.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    help: ClassVar[str]
    position: ClassVar[int]
    needs: ClassVar[tuple[str, ...]]
    takes: ClassVar[tuple[str, ...]] = ()
    joins: ClassVar[bool] = True
    takes_options: ClassVar[bool] = False

    def check(self, wanted: Subscription) -> None:
        """Let it be saved, or say what is wrong.

        Raises:
            InvalidInput: names the field.
        """
        for field in ("address", "secret"):
            given = getattr(wanted, field)
            if field in self.needs and not given:
                raise InvalidInput.of(field, f"{self.title} needs it. {self.help}")
            if given and field not in (*self.needs, *self.takes):
                raise InvalidInput.of(field, f"{self.title} does not use it; leave it out.")
        if wanted.options and not self.takes_options:
            raise InvalidInput.of("options", f"{self.title} has none.")
        if wanted.secret and not SECRET_NAME.fullmatch(wanted.secret):
            raise InvalidInput.of(
                "secret",
                "Give the name of a file in NOTIFICATION_SECRETS_DIR, not its content or path.",
            )

    def secret_ref(self, to: Subscription) -> SecretRef:
        """Return the subscription's secret together with the URL it is used for."""
        return SecretRef(SecretSource.NOTIFICATIONS, to.secret, to.project_id, to.address)

    @abstractmethod
    def place(self, to: Subscription) -> str:
        """Return where it leads, as everybody may read it: without secrets."""

    @abstractmethod
    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Send one message, or several as one under an id of their own; return what the receiver said.

        Raises:
            Away: try again later.
            Refused: this one will never be taken.
            Gone: the receiver is there no more.
        """

    def ended(self, was: Subscription) -> None:  # noqa: B027 -- most have nothing to do
        """Do what follows when nothing is sent there any more, in the caller's transaction."""


def joined_title(messages: Sequence[Message]) -> str:
    """Return the title of one message, or of a list."""
    if len(messages) == 1:
        return messages[0].title
    projects = sorted({each.project for each in messages if each.project})
    where = f"[{projects[0]}] " if len(projects) == 1 else ""
    return one_line(f"{where}{len(messages)} messages from Gatehouse")
