"""Check path patterns against the files that recent builds changed."""

import re
from collections.abc import Iterator, Sequence
from unicodedata import normalize

from common.forms.lists import format_list
from common.path_syntax import describe_foreign_syntax
from releases.gates.gate import BotPath
from releases.policy.document.conditions import RuleCondition
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_names.result import NameCheck, build_mistake, suggest_spelling
from releases.policy_names.terms import Term, TermKind


def check_path(term: Term, builds: RecentBuilds) -> NameCheck:
    if matches := _find_matches(term.kind, term.value, builds.paths):
        return NameCheck(term, matches)
    if problem := describe_foreign_syntax(term.value):
        return build_mistake(term, problem)
    if not builds.paths:
        return NameCheck(term)
    problem = f"{term.value} matches no file that recent builds changed."
    return NameCheck(term, problem=problem + _suggest_pattern(term, builds.paths))


def _find_matches(kind: TermKind, pattern: str, paths: Sequence[str]) -> list[str]:
    """Matching is slow, so skip the paths without the pattern's longest plain part."""
    plain = max(re.split(r"\[.*\]|[*?/]", normalize("NFC", pattern)), key=len).strip(".")
    candidates = (path for path in paths if plain in normalize("NFC", path))
    if kind is TermKind.BOT_PATH:
        bot = BotPath("", pattern.rstrip("/"))
        return [path for path in candidates if bot.allows("", path)]
    return list(filter(RuleCondition(paths=(pattern,)).matches_path, candidates))


def _suggest_pattern(term: Term, paths: Sequence[str]) -> str:
    names = {name for path in paths for name in path.split("/")}
    for pattern in _iter_variants(term.value, names):
        if pattern != term.value and _find_matches(term.kind, pattern, paths):
            return f" Did you mean {format_list([pattern])}?"
    if set(term.value) & set("*?["):
        return ""
    folders = {path.rpartition("/")[0] for path in paths}
    return suggest_spelling(term.value.strip("/"), sorted(folders)[:1000])


def _iter_variants(pattern: str, names: set[str]) -> Iterator[str]:
    """Yield the pattern with the files' capitalization, at any depth, and as an extension."""
    by_lowercase = {name.lower(): name for name in names}
    segments = pattern.lower().split("/")
    yield "/".join(by_lowercase.get(segment, segment) for segment in segments)
    yield "**/" + pattern.removeprefix("./").lstrip("/")
    if pattern.startswith("."):
        yield f"*{pattern}"
