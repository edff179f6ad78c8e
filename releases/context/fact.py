"""Lazy facts, which are loaded at most once."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class ExpiredContextError(RuntimeError):
    """A context was used after its transaction ended, or after its result was stored."""


class FactGroup:
    """The facts about one subject, such as a request's reports."""

    def __init__(self, change: "ChangeContext") -> None:
        self._change = change

    def check_is_current(self) -> None:
        self._change.check_is_current()


class fact[T]:  # noqa: N801 -- a decorator, like property
    """A cached property that refuses to load in an expired context. Assign to it to supply the value."""

    def __init__(self, load: Callable[[Any], T]) -> None:
        self._load = load

    def __get__(self, instance: "FactGroup | ChangeContext", owner: type | None = None) -> T:
        instance.check_is_current()
        value = vars(instance)[self._load.__name__] = self._load(instance)
        return value
