"""kube-score: `kube-score score -o json` (`zegl/kube-score` renderer/json_v2)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_mapping
from releases.parsers.values import number, objects, text


def _recognises(document: Json) -> bool:
    found = list(objects(document))
    return bool(found) and all({"object_name", "checks"} <= each.keys() for each in found)


def _read(document: Json) -> Checked:
    """A grade of 1 is critical, 5 a warning, from 7 on it is fine; what was skipped has one all the same."""
    counts = Counter[str]()
    failures = []
    for thing in objects(document):
        for each in objects(thing.get("checks")):
            grade = number(each.get("grade")) or 0
            verdict = "passed" if grade >= 7 else "warned" if grade >= 5 else "failed"  # noqa: PLR2004 -- its grades
            counts["skipped" if each.get("skipped") is True else verdict] += 1
            if verdict == "failed" and each.get("skipped") is not True:
                rule = as_mapping(each.get("check"))
                failures.append(
                    Failure(text(rule, "id"), text(rule, "name"), text(thing, "object_name"))
                )
    return Checked(
        counts, failures, subjects=[text(thing, "object_name") for thing in objects(document)]
    )


READER: Final = Tool("kube-score", _recognises, _read)
