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
"""Kinds that are entered by the portal itself and cannot be sent."""

DROP_IN_PACKAGE: Final = "releases.parsers"
"""The documented place for an operator's own parser, in a file that is named after its kind."""

_elsewhere: list[Callable[[str], Kind | None]] = []


def look_elsewhere(find: Callable[[str], Kind | None]) -> None:
    """Let further kinds be found, such as those made on a page."""
    _elsewhere.append(find)


def parser_paths() -> Mapping[str, str]:
    """Return kind → dotted path: the built-in ones, and what the operator added or replaced."""
    return {**_built_in(), **settings.EVIDENCE_PARSERS}


@cache
def _built_in() -> Mapping[str, str]:
    found = {
        each.kind: each
        for module in load_modules(parsers, recursive=True)
        for each in _kinds_in(module)
    }
    for module in load_modules(import_module(DROP_IN_PACKAGE)):
        name = module.__name__.rpartition(".")[2]
        found |= {each.kind: each for each in _kinds_in(module) if each.kind == name}
    return {
        name: f"{each.__module__}.{each.__name__}"
        for name, each in sorted(found.items())
        if name not in _MADE_HERE
    }


def _kinds_in(module: ModuleType) -> list[type[Kind]]:
    return [
        each
        for each in vars(module).values()
        if type(each) is type(Kind) and issubclass(each, Kind) and vars(each).get("kind")
    ]


def kinds_to_send() -> tuple[Kind, ...]:
    """Return the kinds that are code, as which reports may be sent."""
    return tuple(kind_named(name) for name in parser_paths())


def kinds_naming_flaws() -> tuple[Kind, ...]:
    """Return those whose reports say one by one what a scanner found."""
    return tuple(kind for kind in kinds_to_send() if kind.names_flaws)


def kind_to_send(name: str) -> Kind:
    """Return the kind; raise EvidenceRejected where there is none of that name."""
    return _known(name, parser_paths().get(name))


def kind_named(name: str) -> Kind:
    """Return the kind, also one that nobody reads any more."""
    if path := settings.EVIDENCE_PARSERS.get(name) or _built_in().get(name):
        return _known(name, path)
    found = (find(name) for find in _elsewhere)
    return _MADE_HERE.get(name) or next(filter(None, found), None) or OtherKind(name)


@lru_cache
def _known(name: str, _path: str | None) -> Kind:
    """Keep the kind for as long as the settings name the same path for it."""
    parser = ParserRegistry(parser_paths()).get(name)
    return parser if isinstance(parser, Kind) else OtherKind(name, parser)
