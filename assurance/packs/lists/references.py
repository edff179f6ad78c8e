"""How the lists of a pack refer to each other, for the column ``references`` of ``columns.csv``."""

from typing import Final

PEOPLE: Final = "people.person"
_PERSON_COLUMNS: Final = (
    "actor", "added_by", "approved_by", "closed_by", "confirmed_by", "given_by", "member", "owner", "person",
    "registered_by", "requested_by", "sealed_by", "set_by", "settled_by", "validated_by", "waived_by",
)  # fmt: skip
_REFERENCES: Final = {
    "artifact_version_id": "artifact_versions.artifact_version_id",
    "change_request": "change_requests.change_request",
    "deployment": "deployments.deployment report_only_deployments.deployment",
    "evidence": "evidence.evidence",
    "release_id": "releases.release_id",
    "validation": "validations.validation",
    "waiver": "waivers.waiver",
    **dict.fromkeys(_PERSON_COLUMNS, PEOPLE),
    "evidence.about": "releases.release_id artifact_versions.artifact_version_id",
    "change_report.finding": "outside_changes.finding",
    # The report has names instead of pseudonyms.
    "change_report.confirmed_by": "",
    "change_report.requested_by": "",
}


def get_references(path: str, column: str) -> str:
    """Return the keys that the column of a file refers to, as ``list.column``, separated by spaces."""
    folder, _, name = path.removesuffix(".csv").rpartition("/")
    qualified = f"{name}.{column}"
    targets = _REFERENCES.get(qualified, _REFERENCES.get(column, ""))
    return targets if folder in {"", "population"} and qualified not in targets.split() else ""
