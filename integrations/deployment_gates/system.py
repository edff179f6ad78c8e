"""What a CI system's folder says about itself."""

from abc import ABC
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, ClassVar

from catalog.errors import InvalidInput
from integrations.deployment_gates.models import GateConnection, GateRequest


@dataclass(frozen=True)
class Question:
    """What a system asks, in our words.

    Attributes:
        lent: a token that answers this question and no other.
        needless: why it needs no change request.
    """

    external_id: str
    environment: str
    run: str = ""
    commit: str = ""
    repository: str = ""
    change_request: int | None = None
    link: str = ""
    answer: Mapping[str, Any] = field(default_factory=dict)
    lent: str = field(default="", repr=False)
    needless: str = ""


class System(ABC):
    """One folder.

    Attributes:
        name: as the API and the rows have it.
        title: how people know it.
        needs: fields of a connection that have to be given.
        waits_for: how long it waits for an answer.
        most_notes: how often it may be told how things stand before the answer.
        heard_every: how soon it has to hear from us again, where it gives up else.
        last_word: how long before the end it is told no, where a sentence helps more than its own silence.
        asks: whether we ask it for questions, rather than being called.
        jobs_ask: whether a job of it asks through our API.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    needs: ClassVar[tuple[str, ...]] = ()
    waits_for: ClassVar[timedelta] = timedelta(days=30)
    most_notes: ClassVar[int] = 0
    heard_every: ClassVar[timedelta | None] = None
    last_word: ClassVar[timedelta] = timedelta()
    asks: ClassVar[bool] = False
    jobs_ask: ClassVar[bool] = False

    def check(self, wanted: GateConnection) -> None:
        """Let a connection be saved, or say what is wrong.

        Raises:
            InvalidInput: names the field.
        """
        for name in ("url", "account", "environment", "secret", "credentials"):
            if name in self.needs and not getattr(wanted, name):
                raise InvalidInput.of(name, f"{self.title} needs its {name}.")
        if wanted.environment and "environment" not in self.needs:
            raise InvalidInput.of("environment", f"{self.title} names it with every question.")

    def read(
        self, connection: GateConnection, headers: Mapping[str, str], body: bytes
    ) -> Question | None:
        """Return what a call asks; None if it asks nothing.

        Raises:
            CallRefused: it is not signed as it should be, or cannot be read.
        """
        raise NotImplementedError

    def questions(self, connection: GateConnection) -> Iterable[Question]:
        """Ask the system what waits there, where it does not call by itself.

        Raises:
            Away: it does not answer.
        """
        return ()

    def is_called(self, request: GateRequest) -> bool:
        """Return whether it is called with the answer, rather than reading it when it asks again."""
        return True

    def note(self, connection: GateConnection, request: GateRequest, text: str) -> None:
        """Say how things stand, without an answer.

        Raises:
            Gone: nothing waits there any more.
            NotDone: it does not take it.
        """
        raise NotImplementedError

    def answer(
        self, connection: GateConnection, request: GateRequest, *, yes: bool, text: str
    ) -> None:
        """Let the deployment run, or refuse it.

        Raises:
            Gone: nothing waits there any more, and nothing was let through.
            Refused: the system rejected the call, and the job still waits.
            Away: the outcome is unknown.
        """
        raise NotImplementedError
