"""Check artifact and environment names against those that the projects have."""

import re
from typing import Final

from common.path_patterns import matches_glob
from releases.policy_names.recent_builds import RecentBuilds
from releases.policy_names.result import NameCheck, build_mistake, suggest_spelling
from releases.policy_names.terms import Term

_IMAGE_REFERENCE: Final = re.compile(r"(?:\w+://)?[\w-]+[.:][\w.:-]+/\S+|\S+:[\w.-]+")
_REGULAR_EXPRESSION: Final = re.compile(r"^\^|\$$|\\|\||[-_/]\.[*+]|^\.[*+]")


def check_artifact(term: Term, builds: RecentBuilds) -> NameCheck:
    kinds = term.selector.kinds
    named = [
        row for row in builds.artifacts if any(matches_glob(name, term.value) for name in row.names)
    ]
    if matches := sorted({row.name for row in named if not kinds or row.kind in kinds}):
        return NameCheck(term, matches)
    if named:
        problem = f"{named[0].name} is of the kind {named[0].kind}, which the gate does not check."
        return NameCheck(term, problem=problem)
    known = {name for row in builds.artifacts for name in row.names}
    if problem := _describe_foreign_syntax(term.value, known):
        return build_mistake(term, problem)
    if not known:
        return NameCheck(term)
    suggestion = suggest_spelling(term.value.rpartition("/")[2], known)
    return NameCheck(term, problem=f"{term.value} matches no artifact.{suggestion}")


def _describe_foreign_syntax(name: str, known: set[str]) -> str:
    words = re.findall(r"[^\s,;\"']+", name)
    if set(name) & set(',;"') or (words[1:] and known.issuperset(words)) or name != name.strip():
        return f"{name} is read as one name. Enter {', '.join(words)}."
    if _IMAGE_REFERENCE.fullmatch(name):
        short = re.split("[:@]", name.partition("@")[0].rpartition("/")[2])[0]
        return f"{name} is an image reference. Enter the artifact's name, such as {short}."
    if _REGULAR_EXPRESSION.search(name) or name.startswith("!") or "{" in name:
        return (
            f"{name} is not a valid pattern. Enter each name, with * for any text, such as api-*."
        )
    return ""


def check_environment(term: Term, builds: RecentBuilds) -> NameCheck:
    if term.value in builds.environments:
        return NameCheck(term, [term.value])
    if not builds.environments:
        return NameCheck(term)
    suggestion = suggest_spelling(term.value, builds.environments)
    return NameCheck(term, problem=f"There is no environment named {term.value}.{suggestion}")
