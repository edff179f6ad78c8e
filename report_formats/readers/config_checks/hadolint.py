"""Reader for `hadolint -f json` (`hadolint/hadolint` Formatter)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from report_formats.parsing.json_values import get_text, iter_objects
from report_formats.readers.config_checks.base import ConfigReader, ConfigScan, RuleViolation


def _recognizes(document: Json) -> bool:
    findings = list(iter_objects(document))
    return bool(findings) and all(
        {"code", "level", "line", "file"} <= finding.keys() for finding in findings
    )


def _read(document: Json) -> ConfigScan:
    counts = Counter[str]()
    failures = []
    for finding in iter_objects(document):
        is_error = finding.get("level") == "error"
        counts["failed" if is_error else "warned"] += 1
        if is_error:
            location = f"{get_text(finding, 'file')}:{finding.get('line')}"
            failures.append(
                RuleViolation(get_text(finding, "code"), get_text(finding, "message"), location)
            )
    return ConfigScan(counts, failures, unknown=("passed", "skipped"))


READER: Final = ConfigReader("hadolint", _recognizes, _read)
