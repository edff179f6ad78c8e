"""conftest: `conftest test -o json` (`open-policy-agent/conftest` output/result.go)."""

from typing import Final

from common.canonical import Json
from releases.parsers.config_tools.port import Checked, Failure, Tool
from releases.parsers.kind import as_list
from releases.parsers.values import number, objects, text


def _recognises(document: Json) -> bool:
    files = list(objects(document))
    return bool(files) and all({"filename", "successes"} <= each.keys() for each in files)


def _read(document: Json) -> Checked:
    files = list(objects(document))
    counts = {
        "passed": sum(int(number(each.get("successes")) or 0) for each in files),
        "failed": sum(len(as_list(each.get("failures"))) for each in files),
        "warned": sum(len(as_list(each.get("warnings"))) for each in files),
        "skipped": sum(len(as_list(each.get("exceptions"))) for each in files),
    }
    failures = [
        Failure(text(file, "namespace"), text(each, "msg"), text(file, "filename"))
        for file in files
        for each in objects(file.get("failures"))
    ]
    return Checked(
        counts,
        failures,
        subjects=[f"{text(file, 'namespace')} {text(file, 'filename')}" for file in files],
    )


READER: Final = Tool("conftest", _recognises, _read)
