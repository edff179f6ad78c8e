"""A CEL tokenizer, sufficient to find names, conjuncts and divisors.

It is not a parser, and reads only expressions that the engine has accepted.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

_TOKEN: Final = re.compile(
    r"""
    (?P<blank>   \s+ | //[^\n]* )
  | (?P<string>  (?:[bB]?[rR]|[rR][bB]) (?: \"{3}.*?\"{3} | '{3}.*?'{3} | "[^"\n]*" | '[^'\n]*' )
               | [bB]? (?: \"{3}(?:\\.|[^\\])*?\"{3} | '{3}(?:\\.|[^\\])*?'{3}
                         | "(?:\\.|[^"\\\n])*" | '(?:\\.|[^'\\\n])*' ) )
  | (?P<number>  0[xX][0-9a-fA-F]+[uU]? | (?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?[uU]? )
  | (?P<name>    [A-Za-z_][A-Za-z0-9_]* )
  | (?P<quoted>  `[^`\n]*` )
  | (?P<sign>    && | \|\| | [=!<>]= | . )
    """,
    re.VERBOSE | re.DOTALL,
)
_OPENING: Final = {"(": ")", "[": "]", "{": "}"}
_CLOSING: Final = frozenset(_OPENING.values())


@dataclass(frozen=True, slots=True)
class CelToken:
    """A token and its position in the expression."""

    kind: str
    text: str
    start: int
    end: int


def tokenize_expression(expression: str) -> tuple[CelToken, ...]:
    """Return the tokens of `expression` without whitespace and comments."""
    return tuple(
        CelToken(str(match.lastgroup), match.group(), match.start(), match.end())
        for match in _TOKEN.finditer(expression)
        if match.lastgroup != "blank"
    )


def find_closing_bracket(tokens: Sequence[CelToken], opening: int) -> int:
    depth = 0
    for index in range(opening, len(tokens)):
        if tokens[index].text in _OPENING and tokens[index].kind == "sign":
            depth += 1
        elif tokens[index].text in _CLOSING and tokens[index].kind == "sign":
            depth -= 1
            if depth == 0:
                return index
    return len(tokens) - 1


def split_conjuncts(expression: str) -> tuple[str, ...]:
    """Split `expression` at top-level `&&`. It stays whole if it has a top-level `||` or `?`."""
    tokens = tokenize_expression(expression)
    cuts: list[CelToken] = []
    index = 0
    while index < len(tokens):
        token = tokens[index]
        if token.kind == "sign":
            if token.text in {"||", "?"}:
                return (expression.strip(),)
            if token.text == "&&":
                cuts.append(token)
            if token.text in _OPENING:
                index = find_closing_bracket(tokens, index)
        index += 1
    starts = [0, *(cut.end for cut in cuts)]
    ends = [*(cut.start for cut in cuts), len(expression)]
    return tuple(expression[a:b].strip() for a, b in zip(starts, ends, strict=True))


def find_operand_end(tokens: Sequence[CelToken], first: int) -> int:
    """Return the index after the divisor that begins at `first`: `-a.b[0].c(d)`, `(a - b)`."""
    index = first
    while index < len(tokens) and tokens[index].text in {"-", "!"}:
        index += 1
    index = _skip_term(tokens, index)
    while index < len(tokens) and tokens[index].text in {".", "(", "[", "{"}:
        index = index + 2 if tokens[index].text == "." else _skip_term(tokens, index)
    return index


def _skip_term(tokens: Sequence[CelToken], index: int) -> int:
    if index < len(tokens) and tokens[index].text in _OPENING:
        return find_closing_bracket(tokens, index) + 1
    if index < len(tokens) and tokens[index].text == ".":
        # A leading dot names the root: `.evidence.tests`.
        return index + 2
    return index + 1
