"""What a step of the set-up says about itself."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from django import forms

from catalog.permissions import Permission
from portal.change_requests.next_step import NextStep
from portal.set_up.situation import Situation


@dataclass(frozen=True)
class Progress:
    """How far a step is.

    Attributes:
        says: what is there, or what is in the way, in sentences.
        next_step: what comes next for the first change, as its page says it.
        links: addresses at which it goes on, each with its words.
        waits: whether something is on its way that will change this.
    """

    is_done: bool = False
    says: Sequence[str] = ()
    next_step: NextStep | None = None
    links: Sequence[tuple[str, str]] = ()
    waits: bool = False


@dataclass(frozen=True)
class Shown:
    """What is shown once, instead of a sentence."""

    context: Mapping[str, Any]


class Step(ABC):
    """One module.

    Attributes:
        name: in the address.
        position: in the order of the steps.
        again_label: over the same form once it is done.
        needs: what somebody must hold to do it.
    """

    name: ClassVar[str]
    position: ClassVar[int]
    title: ClassVar[str]
    lead: ClassVar[str]
    submit_label: ClassVar[str] = ""
    again_label: ClassVar[str] = "Change it"
    needs: ClassVar[Permission] = Permission.MANAGE_PROJECT

    @abstractmethod
    def standing(self, here: Situation) -> Progress:
        """Return how far it is."""

    def form(self, here: Situation, data: Any = None) -> forms.Form | None:
        """Return what is to be filled in, with what is usual; None if nothing is."""
        return None

    def act(self, here: Situation, fields: dict[str, Any]) -> str | Shown:
        """Do it, by the same actions as everywhere.

        Raises:
            DomainError: one of them refuses.
        """
        raise NotImplementedError
