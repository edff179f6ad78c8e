"""Recognize the path syntax of other tools, which would match nothing here, and translate it."""

import re
from collections.abc import Callable
from typing import Final

from common.path_patterns import is_valid_path_pattern

_MAX_SUGGESTIONS: Final = 10
_OWNERS: Final = re.compile(r"(?:\s+[^\s@]*@\S+)+(?:\s+#.*)?$")
_ALTERNATIVES: Final = re.compile(r"\{([^{}]*)\}|[@+]?\((?:\?:)?([^()]*\|[^()]*)\)")
# Parentheses, a leading $ and a leading .* all occur in real paths and globs.
_REGULAR_EXPRESSION: Final = re.compile(r"^\^|\$$|\\\.|\.\+|\.\*/|\w/\.\*$|\||\\[dw]")
_EXTENSIONS: Final = frozenset(
    [
        "c",
        "cpp",
        "cs",
        "css",
        "csv",
        "go",
        "h",
        "html",
        "ini",
        "ipynb",
        "java",
        "js",
        "json",
        "jsx",
        "kt",
        "lock",
        "md",
        "php",
        "proto",
        "py",
        "rb",
        "rs",
        "scala",
        "sh",
        "sql",
        "swift",
        "tf",
        "tfvars",
        "toml",
        "ts",
        "tsx",
        "txt",
        "xml",
        "yaml",
        "yml",
    ]
)
_UNSUPPORTED: Final = (
    (re.compile(r"^!|!\(|^:[!^]|^:\(exclude"), "Negations are not supported."),
    (re.compile(r"[\x00-\x1f]"), "It contains a line break or another control character."),
    (re.compile(r"^#"), "It is a comment."),
    (re.compile(r"^\^?\[[^\]]{4,}\](?:\[\d+\])?(?:\s|$)"), "It is a CODEOWNERS section."),
    (re.compile(r"^@[\w-]+$"), "It names an owner."),
    (re.compile(r"\$\{|\$\(|\$[A-Z_]{2}|\{\{"), "Variables are not expanded."),
    (re.compile(r"^\w+://|^~/|^[A-Za-z]:[/\\]"), "It is not a relative path."),
)


def describe_foreign_syntax(pattern: str, root: str = "the repository's root") -> str:
    """Return what is wrong with a pattern and how to write it, or nothing if its syntax is ours."""
    problem = f"{pattern} is not a valid path."
    advice = f"Enter one path from {root}, with the wildcards * and **, such as db/** or **/*.sql."
    for syntax, reason in _UNSUPPORTED:
        if syntax.search(pattern):
            return f"{problem} {reason} {advice}"
    patterns = _translate(pattern)
    if patterns == [pattern] and is_valid_path_pattern(pattern):
        return ""
    if not patterns or not all(map(_is_plain, patterns)):
        return f"{problem} {advice}"
    owners = " Owners are not part of a path." if _OWNERS.search(pattern) else ""
    return f"{problem} Did you mean {', '.join(patterns)}?{owners}"


def _looks_like_path(word: str) -> bool:
    return bool(set(word) & set("/*.")) and not word.startswith("@")


def _is_plain(pattern: str) -> bool:
    return (
        is_valid_path_pattern(pattern) and _translate(pattern) == [pattern] and "|" not in pattern
    )


def _translate(pattern: str) -> list[str]:
    steps: tuple[Callable[[str], list[str]], ...] = (
        _remove_decoration,
        _expand_alternatives,
        _split_list,
        _translate_regular_expression,
        _translate_glob,
    )
    patterns = [pattern]
    for step in steps:
        patterns = [result for text in patterns for result in step(text)][:_MAX_SUGGESTIONS]
    return list(dict.fromkeys(patterns))


def _remove_decoration(pattern: str) -> list[str]:
    """Remove owners, comments, YAML's list marker and Git's pathspec magic."""
    text = re.sub(r"^- |^:\(\w+\)|\s+#.*", "", _OWNERS.sub("", pattern.strip()))
    return [text]


def _expand_alternatives(pattern: str) -> list[str]:
    patterns = [pattern]
    expanded: list[str] = []
    while patterns and len(expanded) < _MAX_SUGGESTIONS:
        text = patterns.pop()
        if group := _ALTERNATIVES.search(text):
            choices = reversed(re.split("[,|]", group[1] or group[2] or ""))
            patterns += [text[: group.start()] + row + text[group.end() :] for row in choices]
        else:
            expanded.append(text)
    return expanded


def _split_list(pattern: str) -> list[str]:
    patterns: list[str] = []
    for part in re.split("[,;|]", pattern):
        words = part.split()
        patterns += words if all(map(_looks_like_path, words)) else [part.strip()]
    return [text.strip("\"'`") for text in patterns]


def _translate_regular_expression(pattern: str) -> list[str]:
    if not _REGULAR_EXPRESSION.search(pattern):
        return [pattern]
    text = re.sub(r"\\[dw][*+]?|\[\^/\][*+]", "*", pattern.removeprefix("^").removesuffix("$"))
    text = re.sub(r"(?<!\\)\.[*+]", "**", text).replace("\\", "")
    is_anchored = pattern.startswith("^") and "/" not in text.rstrip("/") and "*" not in text
    return [f"/{text}" if is_anchored else text]


def _translate_glob(pattern: str) -> list[str]:
    """Translate backslashes, GitHub Actions' ``**.sql`` and a bare extension."""
    text = re.sub("/+", "/", pattern.replace("\\ ", " ").replace("\\", "/"))
    text = re.sub(r"(?<![^/])\*\*+(?=[^/*])", "**/*", text)
    text = re.sub(r"(?<=[^/*])\*\*+", "*", text)
    return [f"*{text}" if text.startswith(".") and text[1:] in _EXTENSIONS else text]
