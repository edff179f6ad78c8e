"""Discovers evidence kinds: subclasses of ``Kind`` that set ``kind``."""

from collections.abc import Callable, Mapping
from functools import cache, lru_cache
from importlib import import_module
from types import ModuleType
from typing import Final

from django.conf import settings

from common.plugins import load_modules
from report_formats import kinds
from report_formats.kind import FallbackKind, Kind
from report_formats.kinds.model_card import ImportedCard
from report_formats.registry import ParserRegistry

_INTERNAL_KINDS: Final[Mapping[str, Kind]] = {ImportedCard.kind: ImportedCard()}
"""Kinds that Gatehouse creates itself. They cannot be uploaded."""

DROP_IN_PACKAGE: Final = "releases.parsers"
"""The documented package for an operator's own parser, in a module named after its kind."""

YIELDING_KINDS: Final = frozenset({"document", "model_signature", "modelscan", "tfdv", "tfma"})
"""Kinds added after custom kinds were released. An existing custom kind takes precedence over them."""

_kind_finders: list[Callable[[str], Kind | None]] = []


def register_kind_finder(find: Callable[[str], Kind | None]) -> None:
    """Register a function that finds additional kinds by name, such as custom kinds."""
    _kind_finders.append(find)


def get_parser_paths() -> Mapping[str, str]:
    """Return the parser class path of each kind, including the operator's additions and overrides."""
    return {**_discover_parser_paths(), **settings.EVIDENCE_PARSERS}


@cache
def _discover_parser_paths() -> Mapping[str, str]:
    classes = {
        kind_class.kind: kind_class
        for module in load_modules(kinds)
        for kind_class in _find_kind_classes(module)
    }
    for module in load_modules(import_module(DROP_IN_PACKAGE)):
        name = module.__name__.rpartition(".")[2]
        classes |= {
            kind_class.kind: kind_class
            for kind_class in _find_kind_classes(module)
            if kind_class.kind == name
        }
    return {
        name: f"{kind_class.__module__}.{kind_class.__name__}"
        for name, kind_class in sorted(classes.items())
        if name not in _INTERNAL_KINDS
    }


def _find_kind_classes(module: ModuleType) -> list[type[Kind]]:
    return [
        value
        for value in vars(module).values()
        if type(value) is type(Kind) and issubclass(value, Kind) and vars(value).get("kind")
    ]


def get_uploadable_kinds() -> tuple[Kind, ...]:
    """Return the uploadable kinds that are defined in code."""
    return tuple(_load_kind(name, path) for name, path in get_parser_paths().items())


def get_scanner_kinds() -> tuple[Kind, ...]:
    """Return the kinds whose reports list individual scanner findings."""
    return tuple(kind for kind in get_uploadable_kinds() if kind.names_flaws)


def get_test_kinds() -> list[str]:
    """Return the names of the kinds that hold test results or a model's evaluation."""
    return sorted(kind.kind for kind in get_uploadable_kinds() if kind.is_test)


def get_uploadable_kind(name: str) -> Kind:
    """Return an uploadable kind. Raise EvidenceRejected if the name is unknown."""
    return _load_kind(name, get_parser_paths().get(name))


def get_evidence_kind(name: str) -> Kind:
    """Return a kind by name, or a placeholder if its parser is no longer installed."""
    found = filter(None, (find(name) for find in _kind_finders))
    if name in YIELDING_KINDS and (custom := next(found, None)):
        return custom
    if path := settings.EVIDENCE_PARSERS.get(name) or _discover_parser_paths().get(name):
        return _load_kind(name, path)
    return _INTERNAL_KINDS.get(name) or next(found, None) or FallbackKind(name)


@lru_cache
def _load_kind(name: str, _path: str | None) -> Kind:
    """Load a kind. `_path` is part of the cache key, so a settings change takes effect."""
    parser = ParserRegistry(get_parser_paths()).get(name)
    return parser if isinstance(parser, Kind) else FallbackKind(name, parser)
