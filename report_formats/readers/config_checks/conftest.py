"""Reader for `conftest test -o json` (`open-policy-agent/conftest` output/result.go)."""

from typing import Final

from common.canonical import Json
from report_formats.kind import as_list
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.readers.config_checks.base import ConfigReader, ConfigScan, RuleViolation


def _recognizes(document: Json) -> bool:
    files = list(iter_objects(document))
    return bool(files) and all({"filename", "successes"} <= file.keys() for file in files)


def _read(document: Json) -> ConfigScan:
    files = list(iter_objects(document))
    counts = {
        "passed": sum(int(to_float(file.get("successes")) or 0) for file in files),
        "failed": sum(len(as_list(file.get("failures"))) for file in files),
        "warned": sum(len(as_list(file.get("warnings"))) for file in files),
        "skipped": sum(len(as_list(file.get("exceptions"))) for file in files),
    }
    failures = [
        RuleViolation(
            get_text(file, "namespace"), get_text(failure, "msg"), get_text(file, "filename")
        )
        for file in files
        for failure in iter_objects(file.get("failures"))
    ]
    return ConfigScan(
        counts,
        failures,
        subjects=[f"{get_text(file, 'namespace')} {get_text(file, 'filename')}" for file in files],
    )


READER: Final = ConfigReader("conftest", _recognizes, _read)
