"""Reader for `conftest test -o json` (`open-policy-agent/conftest` output/result.go)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_list
from releases.parsers.values import number, objects, text


def _recognizes(document: Json) -> bool:
    files = list(objects(document))
    return bool(files) and all({"filename", "successes"} <= file.keys() for file in files)


def _read(document: Json) -> Checked:
    files = list(objects(document))
    counts = {
        "passed": sum(int(number(file.get("successes")) or 0) for file in files),
        "failed": sum(len(as_list(file.get("failures"))) for file in files),
        "warned": sum(len(as_list(file.get("warnings"))) for file in files),
        "skipped": sum(len(as_list(file.get("exceptions"))) for file in files),
    }
    failures = [
        Failure(text(file, "namespace"), text(failure, "msg"), text(file, "filename"))
        for file in files
        for failure in objects(file.get("failures"))
    ]
    return Checked(
        counts,
        failures,
        subjects=[f"{text(file, 'namespace')} {text(file, 'filename')}" for file in files],
    )


READER: Final = Tool("conftest", _recognizes, _read)
