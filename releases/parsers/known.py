"""Discovers evidence kinds: subclasses of ``Kind`` that set ``kind``."""

from collections.abc import Callable, Mapping
from functools import cache, lru_cache
from importlib import import_module
from types import ModuleType
from typing import Final

from django.conf import settings

from common.plugins import load_modules
from releases import parsers
from releases.parsers.kind import Kind, OtherKind
from releases.parsers.model_card import ImportedCard
from releases.parsers.registry import ParserRegistry

_MADE_HERE: Final[Mapping[str, Kind]] = {ImportedCard.kind: ImportedCard()}
"""Kinds that Gatehouse creates itself. They cannot be uploaded."""

DROP_IN_PACKAGE: Final = "releases.parsers"
"""The documented package for an operator's own parser, in a module named after its kind."""

_elsewhere: list[Callable[[str], Kind | None]] = []


def look_elsewhere(find: Callable[[str], Kind | None]) -> None:
    """Register a function that finds additional kinds by name, such as custom kinds."""
    _elsewhere.append(find)


def parser_paths() -> Mapping[str, str]:
    """Return the parser class path of each kind, including the operator's additions and overrides."""
    return {**_built_in(), **settings.EVIDENCE_PARSERS}


@cache
def _built_in() -> Mapping[str, str]:
    classes = {
        kind_class.kind: kind_class
        for module in load_modules(parsers, recursive=True)
        for kind_class in _kinds_in(module)
    }
    for module in load_modules(import_module(DROP_IN_PACKAGE)):
        name = module.__name__.rpartition(".")[2]
        classes |= {
            kind_class.kind: kind_class
            for kind_class in _kinds_in(module)
            if kind_class.kind == name
        }
    return {
        name: f"{kind_class.__module__}.{kind_class.__name__}"
        for name, kind_class in sorted(classes.items())
        if name not in _MADE_HERE
    }


def _kinds_in(module: ModuleType) -> list[type[Kind]]:
    return [
        value
        for value in vars(module).values()
        if type(value) is type(Kind) and issubclass(value, Kind) and vars(value).get("kind")
    ]


def kinds_to_send() -> tuple[Kind, ...]:
    """Return the uploadable kinds that are defined in code."""
    return tuple(kind_named(name) for name in parser_paths())


def kinds_naming_flaws() -> tuple[Kind, ...]:
    """Return the kinds whose reports list individual scanner findings."""
    return tuple(kind for kind in kinds_to_send() if kind.names_flaws)


def kind_to_send(name: str) -> Kind:
    """Return an uploadable kind. Raise EvidenceRejected if the name is unknown."""
    return _known(name, parser_paths().get(name))


def kind_named(name: str) -> Kind:
    """Return a kind by name, or a placeholder if its parser is no longer installed."""
    if path := settings.EVIDENCE_PARSERS.get(name) or _built_in().get(name):
        return _known(name, path)
    candidates = (find(name) for find in _elsewhere)
    return _MADE_HERE.get(name) or next(filter(None, candidates), None) or OtherKind(name)


@lru_cache
def _known(name: str, _path: str | None) -> Kind:
    """Load a kind. `_path` is part of the cache key, so a settings change takes effect."""
    parser = ParserRegistry(parser_paths()).get(name)
    return parser if isinstance(parser, Kind) else OtherKind(name, parser)
