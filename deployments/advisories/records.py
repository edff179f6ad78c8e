"""Reduce an OSV record to what matching needs (https://ossf.github.io/osv-schema/)."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any, Final, NamedTuple, cast

import orjson

from deployments.advisories.dotnet import DEFAULT_PLATFORM, split_runtime_pack
from deployments.advisories.ecosystems import Scope, parse_osv_ecosystem
from deployments.advisories.ranges import Entry, Event, find_hits
from releases.evidence.package_identity import clean_text
from report_formats.facts.cvss import score_vector
from report_formats.facts.severity import parse_severity
from report_formats.kind import as_mapping
from report_formats.parsing.json_values import get_text, get_text_list, iter_objects
from report_formats.port import Facts

CVE: Final = re.compile(r"CVE-[0-9]{4}-[0-9]{1,19}")
RECORD_FORMAT: Final = 2
"""Part of each checksum. Increase it, up to 63, to have all records read again."""
UBUNTU_PREFIX: Final = "UBUNTU-"
"""With a CVE ID, it names Ubuntu's record of that CVE."""
_EVENT_KINDS: Final = ("introduced", "fixed", "last_affected", "limit")
_DEBIAN_NOTICES: Final = ("DSA-", "DLA-", "DTSA-")
"""These remain for releases that Debian no longer tracks."""


class Record(NamedTuple):
    """The fields of an ``Advisory``, and its entries by package key."""

    fields: dict[str, Any]
    packages: dict[int, list[Entry]]


class _Listed(NamedTuple):
    scope: Scope
    name: str
    affected: Facts


def parse_record(content: bytes, feed: str) -> Record | None:
    """Return what the record says about the feed's ecosystem, or None if it lists no package there.

    Raises:
        ValueError: it is not an OSV record, or a package has no name.
    """
    record = as_mapping(orjson.loads(content))
    name, is_withdrawn = clean_text(get_text(record, "id")), bool(record.get("withdrawn"))
    entries = list(iter_objects(record.get("affected")))
    feeds = {get_text(entry, "package", "ecosystem").partition(":")[0] for entry in entries}
    if not name or (record.get("affected") and not entries):
        raise ValueError(name)
    if feed not in feeds and (feeds or not is_withdrawn):
        return None
    listed = [] if is_withdrawn else list(_iter_listed(entries, feed))
    if not all(row.name for row in listed):
        raise ValueError(name)
    releases = {row.scope.release for row in listed} - {""}
    fields = {
        "name": name,
        "identifiers": _list_identifiers(record, name, feed),
        "summary": clean_text(get_text(record, "summary")),
        "severity": next(filter(None, _iter_general_severities(record)), ""),
        "releases": [] if name.startswith(_DEBIAN_NOTICES) else sorted(releases),
        "system_packages": sorted({row.name for row in listed if row.scope.release}),
        "is_withdrawn": is_withdrawn,
    }
    return Record(fields, _group_entries(record, listed))


def _iter_listed(entries: Iterable[Facts], feed: str) -> Iterator[_Listed]:
    for affected in entries:
        scope = parse_osv_ecosystem(get_text(affected, "package", "ecosystem"))
        if scope and scope.feed == feed:
            yield _Listed(scope, clean_text(get_text(affected, "package", "name")), affected)


def _group_entries(record: Facts, listed: Iterable[_Listed]) -> dict[int, list[Entry]]:
    packages: dict[int, list[Entry]] = defaultdict(list)
    for row in listed:
        for key, entry in _build_entries(record, row).items():
            packages[key].append(entry)
    # An Ubuntu Pro entry applies to the ordinary package only if that has no entry of its own.
    return {
        key: [entry for entry in entries if "needs_subscription" not in entry] or entries
        for key, entries in packages.items()
    }


def _build_entries(record: Facts, listed: _Listed) -> dict[int, Entry]:
    """Return the entry under each key by which a report can list the package."""
    scope, name, affected = listed
    entry = _build_entry(record, affected, scope.feed)
    if _has_redundant_versions(entry, scope):
        del entry["versions"]
    if scope.feed == "Maven":
        entry["name"] = name
    entries = dict.fromkeys(map(scope.build_key, _iter_names(affected)), entry)
    if scope.feed == "NuGet" and (pack := split_runtime_pack(name)):
        framework, platform = pack
        other: Entry = {} if platform == DEFAULT_PLATFORM else {"is_other_platform": True}
        entries[scope.build_key(framework)] = entry | other
    return entries


def _has_redundant_versions(entry: Entry, scope: Scope) -> bool:
    """Debian and Ubuntu list every version from the first to the fix, which is most of a record."""
    if scope.feed not in {"Debian", "Ubuntu"} or "versions" not in entry:
        return False
    ranges: Entry = {"ranges": entry.get("ranges", [])}
    first, last = entry["versions"].partition(" ")[0], entry["versions"].rpartition(" ")[2]
    return all(
        any(not hit.doubt for hit in find_hits(ranges, "deb", version)) for version in (first, last)
    )


def _iter_names(affected: Facts) -> Iterator[str]:
    """Yield the name, and a Go module's affected packages, which some reports list in its place."""
    yield (name := get_text(affected, "package", "name"))
    for package in iter_objects(as_mapping(affected.get("ecosystem_specific")).get("imports")):
        if (path := get_text(package, "path")).startswith(f"{name}/"):
            yield path


def _list_identifiers(record: Facts, name: str, feed: str) -> list[str]:
    def read(field: str) -> Iterable[str]:
        return (clean_text(text).upper() for text in get_text_list(record.get(field)))

    names = {name.upper(), *CVE.findall(name), *read("aliases")}
    names.update(CVE.findall(" ".join(read("upstream"))))  # also in UBUNTU-CVE-2025-32463
    # Elsewhere, a related CVE is another vulnerability.
    if feed in {"AlmaLinux", "Ubuntu"} and not any(map(CVE.fullmatch, names)):
        names.update(CVE.findall(" ".join(read("related"))))
    return sorted(names - {""})


def _build_entry(record: Facts, affected: Facts, feed: str) -> Entry:
    specific = {
        **as_mapping(record.get("database_specific")),
        **as_mapping(affected.get("database_specific")),
        **as_mapping(affected.get("ecosystem_specific")),
    }
    # AlmaLinux writes "Important: nodejs:18 security update".
    title = get_text(record, "summary") if feed == "AlmaLinux" else ""
    stream = re.search(r"\w:([0-9]+(?:\.[0-9]+)?)", title)
    priority = (
        get_text(specific, "ubuntu_priority")
        or get_text(specific, "urgency").rstrip("*")
        or next(filter(str.isalpha, _iter_scores(affected, record)), "")
        or title.partition(":")[0]
    )
    severities = chain([parse_severity(priority)], _iter_general_severities(record, affected))
    last = re.fullmatch(
        r"<(=?) *(\S+)", clean_text(get_text(specific, "last_known_affected_version_range"))
    )
    entry = {
        "versions": " ".join(get_text_list(affected.get("versions"))).replace("\x00", ""),
        "ranges": [
            _list_events(versions)
            for versions in iter_objects(affected.get("ranges"))
            if versions.get("type") != "GIT"
        ],
        "last_known": last and ("last_affected" if last[1] else "limit", last[2]),
        "has_other_numbering": bool(specific.get("custom_ranges")),
        "stream": stream and stream[1],
        "needs_subscription": ":Pro:" in get_text(affected, "package", "ecosystem"),
        "is_quiet": priority in {"unimportant", "negligible"}
        or bool(specific.get("informational")),
        "is_malware": "CWE-506" in get_text_list(specific.get("cwe_ids"))
        or "malicious" in get_text_list(specific.get("categories")),
        "rating": next((pair for pair in enumerate(severities) if pair[1]), None),
    }
    return cast("Entry", {key: value for key, value in entry.items() if value})


def _list_events(versions: Facts) -> list[Event]:
    return [
        (kind, clean_text(str(event[kind])))
        for event in iter_objects(versions.get("events"))
        for kind in _EVENT_KINDS
        if event.get(kind) not in (None, "")
    ]


def _iter_general_severities(record: Facts, *affected: Facts) -> Iterator[str | None]:
    """Yield GitHub's rating, then that of the highest vector."""
    yield parse_severity(get_text(record, "database_specific", "severity"))
    scores = map(score_vector, _iter_scores(*affected, record))
    yield parse_severity(max(filter(None, scores), default=0))


def _iter_scores(*owners: Facts) -> Iterator[str]:
    for owner in owners:
        yield from (get_text(rating, "score") for rating in iter_objects(owner.get("severity")))
