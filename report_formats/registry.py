"""Loads evidence parsers lazily by their dotted paths."""

from collections.abc import Mapping
from importlib import import_module
from typing import Final, cast

from report_formats.errors import EvidenceRejected
from report_formats.port import Parser

_COVERAGE_FORMATS: Final = frozenset({"cobertura", "jacoco", "lcov", "clover"})


class ParserLoadError(RuntimeError):
    """A configured parser cannot be loaded or handles a different kind."""


class ParserRegistry:
    """The parsers listed in `paths`, which maps each kind to a `package.module.ClassName`."""

    def __init__(self, paths: Mapping[str, str]) -> None:
        self._paths = dict(paths)
        self._loaded: dict[str, Parser] = {}

    @property
    def kinds(self) -> tuple[str, ...]:
        return tuple(sorted(self._paths))

    def get(self, kind: str) -> Parser:
        """Return the parser for `kind`.

        Raises EvidenceRejected if the kind is unknown, and ParserLoadError if its parser cannot be
        loaded.
        """
        if kind not in self._paths:
            hint = " Upload this format as kind coverage." if kind in _COVERAGE_FORMATS else ""
            kind_list = ", ".join(self.kinds)
            raise EvidenceRejected.for_field(
                "kind", f"Unknown evidence kind {kind!r:.80}. Known kinds: {kind_list}.{hint}"
            )
        if kind not in self._loaded:
            self._loaded[kind] = _load_parser(kind, self._paths[kind])
        return self._loaded[kind]


def _load_parser(kind: str, path: str) -> Parser:
    module_name, _, class_name = path.rpartition(".")
    try:
        parser = cast("Parser", getattr(import_module(module_name), class_name)())
    except (ImportError, AttributeError, ValueError, TypeError) as error:
        raise ParserLoadError(f"Cannot load the parser {path} for kind {kind}: {error}") from error
    if parser.kind != kind:
        raise ParserLoadError(f"{path} parses evidence of kind {parser.kind}, not {kind}.")
    return parser
