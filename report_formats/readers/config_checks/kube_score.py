"""Reader for `kube-score score -o json` (`zegl/kube-score` renderer/json_v2)."""

from collections import Counter
from typing import Final

from common.canonical import Json
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.readers.config_checks.base import ConfigReader, ConfigScan, RuleViolation


def _recognizes(document: Json) -> bool:
    resources = list(iter_objects(document))
    return bool(resources) and all(
        {"object_name", "checks"} <= resource.keys() for resource in resources
    )


def _read(document: Json) -> ConfigScan:
    """Parse the report. Grade 1 is critical, 5 is a warning, and 7 or higher passes.

    Skipped checks also have a grade, which is ignored.
    """
    counts = Counter[str]()
    failures = []
    for resource in iter_objects(document):
        for check in iter_objects(resource.get("checks")):
            grade = to_float(check.get("grade")) or 0
            verdict = "passed" if grade >= 7 else "warned" if grade >= 5 else "failed"  # noqa: PLR2004 -- grade limits
            counts["skipped" if check.get("skipped") is True else verdict] += 1
            if verdict == "failed" and check.get("skipped") is not True:
                rule = as_mapping(check.get("check"))
                failures.append(
                    RuleViolation(
                        get_text(rule, "id"),
                        get_text(rule, "name"),
                        get_text(resource, "object_name"),
                    )
                )
    return ConfigScan(
        counts,
        failures,
        subjects=[get_text(resource, "object_name") for resource in iter_objects(document)],
    )


READER: Final = ConfigReader("kube-score", _recognizes, _read)
