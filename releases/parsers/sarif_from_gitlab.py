"""GitLab's static analysis and search for secrets, as SARIF says the same (`security-report-schemas`).

GitLab's dependency and container scanning have the same form and are about packages: `scanners/gitlab.py`.
"""

from typing import Final

from common.canonical import Json
from releases.parsers.kind import as_mapping
from releases.parsers.port import Facts
from releases.parsers.values import objects, text

_SECRETS: Final = "secret_detection"
_OF_CODE: Final = frozenset({"sast", "dast", "api_fuzzing", "coverage_fuzzing", _SECRETS})


def is_of_gitlab(document: Json) -> bool:
    """Return whether it is one of GitLab's reports about code."""
    members = as_mapping(document)
    return "vulnerabilities" in members and text(members, "scan", "type") in _OF_CODE


def quotes_what_it_found(document: Json) -> bool:
    """Return whether the secrets that were found stand in the report themselves."""
    return text(document, "scan", "type") == _SECRETS


def as_sarif(document: Json) -> Json:
    """Return the same findings as a log of SARIF 2.1.0."""
    members = as_mapping(document)
    scan = as_mapping(members.get("scan"))
    flaws = list(objects(members.get("vulnerabilities")))
    rules = {_rule(each): text(each, "name") or text(each, "message") for each in flaws}
    driver: dict[str, Json] = {
        "name": text(scan, "scanner", "name") or "a scanner of GitLab",
        "rules": [{"id": id_, "shortDescription": {"text": said}} for id_, said in rules.items()],
    }
    return {
        "version": "2.1.0",
        "runs": [
            {
                "tool": {"driver": driver},
                "invocations": [{"executionSuccessful": scan.get("status") != "failure"}],
                "results": [_result(each) for each in flaws],
            }
        ],
    }


def _rule(flaw: Facts) -> str:
    ids = (text(each, "value") for each in objects(flaw.get("identifiers")))
    return next(filter(None, ids), text(flaw, "id"))


def _result(flaw: Facts) -> dict[str, Json]:
    place = as_mapping(flaw.get("location"))
    where: dict[str, Json] = {
        "artifactLocation": {"uri": text(place, "file") or text(place, "path")},
        "region": {"startLine": place.get("start_line")},
    }
    return {
        "ruleId": _rule(flaw),
        "properties": {"severity": text(flaw, "severity")},
        "locations": [{"physicalLocation": where}],
    }
