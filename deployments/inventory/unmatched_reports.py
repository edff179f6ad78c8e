"""Match the reports that no worker has matched yet, without storing anything.

A pipeline requests a deployment right after uploading its SBOM, and must not outrun the advisories.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.utils import timezone

from common.db.arrays import format_ids
from common.db.raw_sql import fetch_with_custom_plan
from deployments.advisories.ecosystems import find_scope
from deployments.advisories.matching import add_shared_facts, load_groups
from deployments.advisories.merging import iter_matches
from deployments.inventory.feed_matches import (
    INSTALLED_PACKAGE_SQL,
    INSTALLED_VERSION_SQL,
    FeedMatch,
)
from deployments.inventory.running import RunningArtifact
from releases.evidence.package_identity import PackageVersion

_COMPONENTS_SQL: Final = f"""
SELECT source.ecosystem, source.name, c.version, c.distribution,
    c.evidence_id, installed.id, installed.name, {INSTALLED_VERSION_SQL}
FROM releases_reportcomponent c JOIN releases_package source ON source.id = c.package_id
JOIN releases_package installed ON installed.id = {INSTALLED_PACKAGE_SQL}
WHERE c.is_canonical AND c.evidence_id = ANY (ARRAY(
    SELECT wanted FROM unnest(%s::bigint[]) wanted
    WHERE NOT EXISTS (SELECT FROM advisories_matchedreport WHERE evidence_id = wanted)
))
"""  # noqa: S608 -- composed of constants


def preview_matches(items: Sequence[RunningArtifact]) -> Mapping[int, Sequence[FeedMatch]]:
    """Return the matches by report. Runs one query if every report is matched."""
    ids = [report.id for item in items for report in item.reports]
    rows = fetch_with_custom_plan(_COMPONENTS_SQL, [format_ids(ids)]) if ids else []
    components = [
        (scope.build_key(name), PackageVersion(ecosystem, name, version), installed)
        for ecosystem, name, version, distribution, *installed in rows
        if (scope := find_scope(ecosystem, distribution))
    ]
    if not components:
        return {}
    groups, now = load_groups({key for key, _, _ in components}), timezone.now()
    matches: list[dict[str, Any]] = [
        fields
        | dict(zip(("report_id", "package_id", "package", "version"), installed, strict=True))
        | {"ecosystem": source.ecosystem, "source_package": source.name, "matched_at": now}
        for key, source, installed in components
        for fields in iter_matches(source, groups.get(key, ()))
    ]
    add_shared_facts(matches)
    by_report = defaultdict(list)
    for fields in matches:
        by_report[fields["report_id"]].append(
            FeedMatch(*(fields[name] for name in FeedMatch._fields))
        )
    return by_report
