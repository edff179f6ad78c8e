"""Find the values that an expression references, such as `evidence.latency.p95` or `item.labels["team"]`."""

import ast
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import Final

from common.canonical import Json
from releases.gates.cel_environment import CEL_VARIABLES
from releases.gates.tokens import CelToken, tokenize_expression

type PathSegment = str | int
_MACROS: Final = frozenset({"all", "exists", "exists_one", "map", "filter"})


@dataclass(frozen=True)
class VariableReference:
    """A root variable and the path below it."""

    root: str
    steps: tuple[PathSegment, ...]

    def __str__(self) -> str:
        return self.name

    @cached_property
    def name(self) -> str:
        """The name used in messages: `latency.p95` for evidence, `item.version` for other variables."""
        parts = [] if self.root == "evidence" and self.steps else [self.root]
        text = ".".join([*parts, *(_format_segment(step) for step in self.steps)])
        return text.replace(".[", "[")

    def find(self, variables: Mapping[str, Json]) -> Json:
        """Return the value; raise KeyError if the path does not exist."""
        value: Json = variables[self.root]
        for step in self.steps:
            if isinstance(value, Mapping) and step in value:
                value = value[str(step)]
            elif isinstance(value, list) and isinstance(step, int) and step < len(value):
                value = value[step]
            else:
                raise KeyError(step)
        return value


@lru_cache(maxsize=1024)
def find_references(expression: str) -> tuple[VariableReference, ...]:
    """Return the distinct references in `expression`, in order of first use.

    Variables shadowed by a macro (`evidence.failures.all(item, …)`) are omitted.
    """
    tokens = tokenize_expression(expression)
    shadowed = {
        tokens[i + 2].text
        for i in range(len(tokens) - 3)
        if tokens[i].text in _MACROS and tokens[i + 1].text == "(" and tokens[i + 3].text == ","
    }
    references = (
        _parse_reference(tokens, index)
        for index, token in enumerate(tokens)
        if token.kind == "name"
        and token.text in CEL_VARIABLES
        and token.text not in shadowed
        and not _is_field(tokens, index)
    )
    return tuple(dict.fromkeys(references))


@lru_cache(maxsize=1024)
def reads_variable(expression: str, root: str) -> bool:
    return any(reference.root == root for reference in find_references(expression))


def get_referenced_fields(expression: str, root: str) -> frozenset[str] | None:
    """Return the fields of a variable that the expression references; None if it may read any."""
    steps = [
        reference.steps[:1] for reference in find_references(expression) if reference.root == root
    ]
    # No reference is found if a macro shadows the variable.
    if () in steps or (not steps and root in expression):
        return None
    return frozenset(str(step) for (step,) in steps)


def reads_environment_name(expression: str) -> bool:
    """Return whether the result may depend on the environment's name."""
    read = get_referenced_fields(expression, "environment")
    return read is None or "name" in read


def _is_field(tokens: Sequence[CelToken], index: int) -> bool:
    """Distinguish `x.item` from `item` and from the root-scoped `.item`."""
    if index == 0 or tokens[index - 1].text != ".":
        return False
    return index > 1 and (
        tokens[index - 2].kind in {"name", "quoted", "string"} or tokens[index - 2].text in ")]}"
    )


def _parse_reference(tokens: Sequence[CelToken], index: int) -> VariableReference:
    steps: list[PathSegment] = []
    at = index + 1
    while (read := _parse_segment(tokens, at)) is not None:
        step, at = read
        steps.append(step)
    return VariableReference(tokens[index].text, tuple(steps))


def _parse_segment(tokens: Sequence[CelToken], at: int) -> tuple[PathSegment, int] | None:
    texts = [token.text for token in tokens[at : at + 3]]
    if len(texts) > 1 and texts[0] == "." and tokens[at + 1].kind in {"name", "quoted"}:
        # A name before a parenthesis is a function: `item.version.startsWith("1.")`.
        return None if texts[2:] == ["("] else (texts[1].strip("`"), at + 2)
    if len(texts) == 3 and texts[0] == "[" and texts[2] == "]":  # noqa: PLR2004 -- `[`, key, `]`
        key = _parse_literal(tokens[at + 1])
        return None if key is None else (key, at + 3)
    return None


def _parse_literal(token: CelToken) -> PathSegment | None:
    if token.kind == "string":
        try:
            value = ast.literal_eval(token.text)
        except ValueError, SyntaxError:
            return None
        return value if isinstance(value, str) else None
    return int(token.text) if token.kind == "number" and token.text.isdecimal() else None


def _format_segment(step: PathSegment) -> str:
    if isinstance(step, int):
        return f"[{step}]"
    return step if step.isidentifier() else f'["{step}"]'
