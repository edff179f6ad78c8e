"""Reader for `hadolint -f json` (`hadolint/hadolint` Formatter)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.values import objects, text


def _recognizes(document: Json) -> bool:
    findings = list(objects(document))
    return bool(findings) and all(
        {"code", "level", "line", "file"} <= finding.keys() for finding in findings
    )


def _read(document: Json) -> Checked:
    counts = Counter[str]()
    failures = []
    for finding in objects(document):
        is_error = finding.get("level") == "error"
        counts["failed" if is_error else "warned"] += 1
        if is_error:
            location = f"{text(finding, 'file')}:{finding.get('line')}"
            failures.append(Failure(text(finding, "code"), text(finding, "message"), location))
    return Checked(counts, failures, unknown=("passed", "skipped"))


READER: Final = Tool("hadolint", _recognizes, _read)
