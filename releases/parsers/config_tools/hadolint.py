"""hadolint: `hadolint -f json` (`hadolint/hadolint` Formatter)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.values import objects, text


def _recognises(document: Json) -> bool:
    found = list(objects(document))
    return bool(found) and all({"code", "level", "line", "file"} <= each.keys() for each in found)


def _read(document: Json) -> Checked:
    counts = Counter[str]()
    failures = []
    for each in objects(document):
        is_error = each.get("level") == "error"
        counts["failed" if is_error else "warned"] += 1
        if is_error:
            where = f"{text(each, 'file')}:{each.get('line')}"
            failures.append(Failure(text(each, "code"), text(each, "message"), where))
    return Checked(counts, failures, unknown=("passed", "skipped"))


READER: Final = Tool("hadolint", _recognises, _read)
