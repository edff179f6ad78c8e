"""Hooks: a lower layer declares code that it needs, and a higher app registers that code.

An app registers loaders in its ``registrations.py``, which ``AppConfig.ready()`` imports. A loader
imports the implementation and returns it, so a process imports only what it uses.
"""

from collections.abc import Callable, Iterable
from pkgutil import resolve_name
from typing import Final, cast

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

BUILT_IN: Final = "built-in"
"""Stands for all registered implementations in the setting of a ``HookList``."""


class Hook[T]:
    """One required implementation: a function, or a module that satisfies a protocol.

    Args:
        setting: an optional setting that replaces the implementation with the one at a dotted path.
    """

    def __init__(self, name: str, *, setting: str = "") -> None:
        self._name = name
        self._setting = setting
        self._loader: Callable[[], T] | None = None

    def register(self, loader: Callable[[], T]) -> Callable[[], T]:
        """Decorate the function that imports and returns the implementation.

        Raises:
            ImproperlyConfigured: the hook already has a loader.
        """
        if self._loader is not None:
            raise ImproperlyConfigured(
                f"The hook {self._name!r} takes one implementation, but {self._loader.__module__} "
                f"and {loader.__module__} both register one. Remove one of them."
            )
        self._loader = loader
        return loader

    def load(self) -> T:
        """Return the implementation.

        Raises:
            ImproperlyConfigured: no app has registered one.
        """
        if self._setting and hasattr(settings, self._setting):
            return cast("T", resolve_name(getattr(settings, self._setting)))
        if self._loader is None:
            raise ImproperlyConfigured(
                f"No app has registered the hook {self._name!r}. "
                "Check that INSTALLED_APPS lists all of Gatehouse's apps."
            )
        return self._loader()


class HookList[T]:
    """Required implementations in a fixed order. Each has a name, so that a missing one is noticed.

    Args:
        setting: the setting that lists what to load: ``BUILT_IN`` and dotted paths.
    """

    def __init__(self, names: Iterable[str], *, setting: str) -> None:
        self._setting = setting
        self._hooks = {name: Hook[T](f"{setting}: {name}") for name in names}

    def __getitem__(self, name: str) -> Hook[T]:
        return self._hooks[name]

    def load(self) -> list[T]:
        """Return the implementations in order."""
        loaded: list[T] = []
        for entry in getattr(settings, self._setting):
            if entry == BUILT_IN:
                loaded += [hook.load() for hook in self._hooks.values()]
            else:
                loaded.append(resolve_name(entry))
        return loaded
