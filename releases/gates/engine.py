"""Compile and evaluate CEL rules.

This module guards against these pitfalls of the CEL library, each covered by a test:
- A runtime error is returned as a truthy *value* of type ERROR. Only the BOOL true passes.
- Some errors (iteration budget, invalid Unicode) are raised instead.
- NaN makes `!(x > 1)` true. Non-finite numbers are rejected, and no division produces one.
- int and double do not mix; see `releases.gates.cel_environment`.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

from cel_expr_python import cel

from common.canonical import Json
from releases.gates.cel_environment import (
    CEL_VARIABLES,
    NONZERO_FUNCTION_NAME,
    compile_program,
)
from releases.gates.references import get_referenced_fields
from releases.gates.tokens import find_operand_end, tokenize_expression

# In characters. Approvers cannot be expected to read longer rules.
MAX_RULE_LENGTH: Final = 2000
_MAX_FACTS_DEPTH: Final = 32
_POSITION: Final = re.compile(r"ERROR: <input>:(?P<line>\d+):(?P<column>\d+): (?P<said>[^\n]*)")
_CODE: Final = re.compile(r"^[A-Z_]+: | \[[A-Z_]+\]$")
_ERRORS: Final = (RuntimeError, ValueError, TypeError, OverflowError)


class RuleCompileError(ValueError):
    """The expression is invalid. The message includes the position, if known."""

    def __init__(self, message: str, *, line: int | None = None, column: int | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.line = line
        self.column = column


class RuleEvaluationError(Exception):
    """The rule returned neither true nor false. Carries the CEL library's message."""

    def __init__(self, detail: str) -> None:
        super().__init__(detail)
        self.detail = detail


class NonBooleanResult(RuleEvaluationError):
    """The rule returned a non-boolean value. The message is the name of its type."""


@dataclass(frozen=True, slots=True)
class CompiledCelRule:
    """A compiled expression.

    Attributes:
        reads: the fields used of each variable, or None for all. Only these are converted, because
            facts may list hundreds of findings.
    """

    expression: str
    program: Any
    reads: Mapping[str, frozenset[str] | None]

    def evaluate(self, variables: Mapping[str, Json]) -> bool:
        """Evaluate the rule; raise RuleEvaluationError unless the result is a boolean."""
        try:
            data = {
                name: _fields_to_cel(members, variables[name])
                for name, members in self.reads.items()
                if name in variables
            }
            value = self.program.eval(data=data)
        except _ERRORS as error:
            raise RuleEvaluationError(_strip_error_codes(str(error))) from error
        kind, result = value.type(), value.value()
        if kind == cel.Type.BOOL:
            return result is True
        if kind == cel.Type.ERROR:
            raise RuleEvaluationError(_strip_error_codes(str(result)))
        raise NonBooleanResult(kind.name().lower())


@lru_cache(maxsize=1024)
def compile_rule(expression: str) -> CompiledCelRule:
    """Compile `expression`; raise RuleCompileError if it is invalid or cannot return a boolean."""
    if len(expression) > MAX_RULE_LENGTH:
        raise RuleCompileError(f"The expression is longer than {MAX_RULE_LENGTH} characters.")
    if any(token.text == NONZERO_FUNCTION_NAME for token in tokenize_expression(expression)):
        raise RuleCompileError(
            f"{NONZERO_FUNCTION_NAME} is an internal function and cannot be used in rules."
        )
    result = _compile(expression).return_type()
    if result not in (cel.Type.BOOL, cel.Type.DYN):
        raise RuleCompileError(
            f"The expression returns {_describe_type(result)}, but a gate requires true or false."
        )
    fields_by_variable = {name: get_referenced_fields(expression, name) for name in CEL_VARIABLES}
    reads = {
        name: members for name, members in fields_by_variable.items() if members is None or members
    }
    return CompiledCelRule(expression, _compile(_guard_divisors(expression)), reads)


def _compile(expression: str) -> Any:
    try:
        return compile_program(expression)
    except _ERRORS as error:
        raise _build_compile_error(str(error)) from None


def _guard_divisors(expression: str) -> str:
    """Wrap every divisor, so that a division by zero is an error and not NaN."""
    tokens = tokenize_expression(expression)
    insertions: list[tuple[int, int, str]] = []
    for index, token in enumerate(tokens):
        if token.kind == "sign" and token.text in {"/", "%"}:
            last = tokens[find_operand_end(tokens, index + 1) - 1]
            insertions += [(token.end, 0, f" {NONZERO_FUNCTION_NAME}("), (last.end, 1, ")")]
    guarded = expression
    for offset, _, text in sorted(insertions, reverse=True):
        guarded = guarded[:offset] + text + guarded[offset:]
    return guarded


def _build_compile_error(message: str) -> RuleCompileError:
    match = _POSITION.search(message)
    if match is None:
        if "recursion limit" in message:
            return RuleCompileError("The expression is nested too deeply.")
        return RuleCompileError(f"The expression cannot be parsed: {_strip_error_codes(message)}.")
    line, column = int(match["line"]), int(match["column"])
    detail = _CODE.sub("", match["said"]).replace(" (in container '')", "")
    return RuleCompileError(
        f"The expression is invalid at line {line}, column {column}: {_simplify_message(detail)}.",
        line=line,
        column=column,
    )


def _simplify_message(detail: str) -> str:
    if match := re.match(r"undeclared reference to '(.*)'", detail):
        root = match[1].partition(".")[0]
        return f"unknown variable {root} (available: {', '.join(CEL_VARIABLES)})"
    if match := re.match(r"found no matching overload for '(.*)' applied to '\((.*)\)'", detail):
        return f"{match[1].strip('_').replace('_', ' ')} cannot be applied to {match[2]}{_hint(detail)}"
    detail = detail.removeprefix("Syntax error: ")
    return re.sub(r" expecting \{.*\}?$", "", detail).replace("'<EOF>'", "the end")


def _hint(detail: str) -> str:
    if "'_/_' applied to '(int, int)'" in detail:
        return "; write one of them with a decimal point"
    return ""


def _describe_type(result: Any) -> str:
    name = str(result.name()).lower()
    return {"int": "a number", "double": "a number", "string": "a string"}.get(name, f"a {name}")


def _strip_error_codes(message: str) -> str:
    first = message.splitlines()[0] if message else "no reason given"
    return _CODE.sub("", _CODE.sub("", first)).strip()


def _fields_to_cel(members: frozenset[str] | None, value: Json) -> Any:
    if members is None or not isinstance(value, dict):
        return _to_cel(value, 0)
    return {member: _to_cel(value[member], 1) for member in members if member in value}


def _to_cel(value: Json, depth: int) -> Any:
    if depth > _MAX_FACTS_DEPTH:
        raise ValueError("the facts are nested too deeply")
    if value is None or isinstance(value, (bool, str)):
        return value
    if isinstance(value, (int, float)):
        number = float(value)
        if not math.isfinite(number):
            raise ValueError("a number in the facts is not finite")
        return number
    match value:
        case Mapping():
            return {str(key): _to_cel(child, depth + 1) for key, child in value.items()}
        case list() | tuple():
            return [_to_cel(child, depth + 1) for child in value]
    raise TypeError(f"facts cannot contain a value of type {type(value).__name__}")
