"""Write a model's record into a pack, and keep the rows that the PDF shows."""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from typing import Any, Final

import orjson

from assurance.packs.lists.model_record import ARTIFACT_ID_SQL, MODEL_QUERIES, VERSION_IDS_SQL
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive
from catalog.artifacts.identity import prefetch_same_content
from catalog.models import ArtifactVersion
from releases.errors import EvidenceLost
from releases.evidence.storage import open_evidence_file
from releases.model_review.cards.valid_reviews import find_valid_reviews
from releases.model_review.independence import load_model_involvements
from releases.validation.status import load_validation_results

MAX_ROWS: Final = 100
"""Rows per table in the PDF."""
MAX_VERSIONS: Final = 20
"""Versions that the PDF describes in detail."""

_DETAILED_VERSIONS_SQL: Final = f"""
SELECT v.version FROM catalog_artifactversion v
    LEFT JOIN releases_releaseitem i ON i.artifact_version_id = v.id
    LEFT JOIN releases_changerequest cr ON cr.release_id = i.release_id
    LEFT JOIN catalog_environment en ON en.id = cr.environment_id
WHERE v.artifact_id = {ARTIFACT_ID_SQL} GROUP BY v.id
ORDER BY max(cr.deployed_at) FILTER (WHERE en.tier = 'production' AND v.artifact_id <> ALL(cr.not_applied))
    DESC NULLS LAST, max(cr.number) DESC NULLS LAST, v.id DESC
LIMIT {MAX_VERSIONS}
"""  # noqa: S608 -- constants

Row = dict[str, Any]
TableKey = tuple[str, str | None]
"""A query's name, and a version or None for all."""


@dataclass
class ModelRecord:
    """The first rows and the row count of each table.

    Attributes:
        versions: the labels of the versions to describe in detail.
        report_paths: where each validation report is in the pack, by hash. Empty if it is lost.
    """

    versions: list[str]
    rows: dict[TableKey, list[Row]] = field(default_factory=lambda: defaultdict(list))
    counts: Counter[TableKey] = field(default_factory=Counter)
    report_paths: dict[str, str] = field(default_factory=dict)

    def add(self, name: str, row: Row) -> None:
        for version in {None, row.get("version")} & {None, *self.versions}:
            self.counts[name, version] += 1
            if self.counts[name, version] <= MAX_ROWS:
                self.rows[name, version].append(row)


def add_model_record(
    archive: PackZipArchive, snapshot: DatabaseSnapshot, parameters: Mapping[str, Any]
) -> ModelRecord:
    """Stream the ``model/`` folder into the archive."""
    record = ModelRecord([row[0] for row in snapshot.all(_DETAILED_VERSIONS_SQL, parameters)])
    parameters = {**parameters, "reviews": _serialize_reviews(snapshot, parameters)}
    for name, query in MODEL_QUERIES.items():
        sql = f"SELECT to_json(line)::text FROM ({query}) line"  # noqa: S608 -- constants
        with archive.open_member(f"model/{name}.jsonl") as out:
            for (line,) in snapshot.rows(sql, parameters):
                out.write(f"{line}\n".encode())
                record.add(name, orjson.loads(line))
    for _, file_name, sha256, _ in snapshot.all(MODEL_QUERIES["validation_reports"], parameters):
        if sha256 not in record.report_paths:
            record.report_paths[sha256] = _add_report(archive, file_name, sha256)
    return record


def _serialize_reviews(snapshot: DatabaseSnapshot, parameters: Mapping[str, Any]) -> str:
    """Return each version's authors, validation and card review as a gate would find them now."""
    ids = [pk for (pk,) in snapshot.all(VERSION_IDS_SQL, parameters)]
    versions = list(ArtifactVersion.objects.filter(pk__in=ids).select_related("artifact"))
    prefetch_same_content(versions)
    authors, reviews = load_model_involvements(versions), find_valid_reviews(ids)
    rows = [
        {
            "id": pk,
            "authors": list(authors[pk].direct),
            "validation": result.get_state(snapshot.at),
            "card_reviewed": pk in reviews,
        }
        for pk, result in load_validation_results(versions).items()
    ]
    return orjson.dumps(rows).decode()


def _add_report(archive: PackZipArchive, file_name: str, sha256: str) -> str:
    suffix = PurePosixPath(file_name).suffix.lower()
    path = f"model/validation_reports/{sha256}" + (
        suffix if re.fullmatch(r"\.[a-z0-9]{1,8}", suffix) else ""
    )
    try:
        with open_evidence_file(sha256) as stream:
            archive.copy(path, stream)
    except EvidenceLost:
        return ""
    return path
