"""Compare a release with the deployed versions: digests, workloads and metrics."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion
from deployments.delivery.plan import Delivery
from deployments.live_state.deployed_state import DeployedArtifact
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.drift import Drift
from releases.evidence.current_reports import merge_reports
from releases.evidence.display import format_facts
from report_formats.port import Parsed

MAX_SUMMARY_ROWS: Final = 5
MAX_METRICS: Final = 12
"""The limit per artifact. The artifact version's page shows all metrics."""


@dataclass(frozen=True, kw_only=True)
class DiffRow:
    """A row in ``components/diff_table.html``."""

    name: str
    change: str
    old: str = ""
    new: str = ""
    kind: str = ""
    old_detail: str = ""
    new_detail: str = ""
    url: str = ""
    is_digest: bool = True
    note: str = ""


def build_diff_rows(detail: ChangeRequestDetail, *, with_metrics: bool = True) -> list[DiffRow]:
    """Return rows for the release's items, then for deployed artifacts that are not in it."""
    running = {run.artifact: run for run in detail.deployed_state.applied}
    workloads = _get_workloads(detail)
    not_applied = _find_not_applied(detail)
    versions = [item.artifact_version for item in detail.items]
    names = {version.artifact.name for version in versions}
    downgrades = {
        entry["artifact"] for entry in detail.change_request.running or () if entry["is_newer"]
    }
    rows: list[DiffRow] = []
    for version in versions:
        old = running.get(version.artifact.name)
        name = version.artifact.name
        drift = detail.data.drift.get(name, Drift())
        if old and old.digest == version.digest and not drift.running:
            drift = _add_attempted_version(drift, detail, version)
        row = _build_row(
            version, old, workloads[name], is_downgrade=name in downgrades, drift=drift
        )
        if old and row.change == "unchanged" and _is_relocated(detail, version, old):
            addresses = f"{old.uri or 'none'} → {version.uri or 'none'}"
            note = f"Same digest, but another address: {addresses}"
            row = replace(row, change="changed", note=note)
        if name in not_applied and row.change != "unchanged":
            row = replace(
                row,
                change="not_applied",
                note="Not applied: the target does not deploy this version.",
            )
        rows.append(row)
        rows.extend(_build_metric_rows(detail, version, old) if with_metrics else ())
    rows.extend(
        _build_unchanged_row(deployed) for name, deployed in running.items() if name not in names
    )
    return rows


def _is_relocated(
    detail: ChangeRequestDetail, version: ArtifactVersion, old: DeployedArtifact
) -> bool:
    """Return whether the address decides what is loaded, and differs."""
    if old.uri == version.uri or version.artifact.kind == ArtifactKind.IMAGE:
        return False
    return any(step.is_relocated for step in detail.context.steps if step.to == version)


def _add_attempted_version(
    drift: Drift, detail: ChangeRequestDetail, version: ArtifactVersion
) -> Drift:
    """Deploying the approved version again is a change if a failed deployment may have replaced it."""
    for attempted in reversed(detail.attempted_versions):
        if attempted.artifact_id == version.artifact_id:
            return replace(drift, running=f"possibly {attempted.version}", digest=attempted.digest)
    return drift


def _find_not_applied(detail: ChangeRequestDetail) -> set[str]:
    """Return what the deployment left out or, before that, what the dry run expects it to."""
    request = detail.change_request
    artifacts = [item.artifact_version.artifact for item in detail.items]
    if request.deployed_at:
        return {artifact.name for artifact in artifacts if artifact.pk in request.not_applied}
    return set(Delivery.parse(request.delivery or {}).skipped)


def select_summary_rows(rows: list[DiffRow]) -> list[DiffRow]:
    """Return the first items that change, and every item with a note."""
    changed = [row for row in rows if row.is_digest and row.change != "unchanged"]
    first = changed[:MAX_SUMMARY_ROWS]
    return [row for row in rows if row.note or row in first]


def summarize_diff(rows: list[DiffRow]) -> str:
    """Summarize how many items change."""
    items = [row for row in rows if row.is_digest]
    changed = sum(row.change != "unchanged" for row in items)
    return f"{changed} of {len(items)} {'item' if len(items) == 1 else 'items'} changed"


def _build_row(
    version: ArtifactVersion,
    old: DeployedArtifact | None,
    workloads: list[str],
    *,
    is_downgrade: bool,
    drift: Drift,
) -> DiffRow:
    # If another version runs, redeploying the approved one is still a change.
    is_unchanged = old is not None and old.digest == version.digest and not drift.running
    workload_list = ", ".join(workloads)
    kind = version.artifact.get_kind_display()
    return DiffRow(
        name=version.artifact.display_name,
        kind=f"{kind} → {workload_list}" if workload_list else kind,
        change="unchanged" if is_unchanged else "changed" if old else "added",
        old=drift.digest if drift.running else old.digest if old else "",
        old_detail=drift.running or (old.version if old else ""),
        new=version.digest,
        new_detail=version.version,
        url=reverse("releases:artifact-version", args=[version.pk]),
        note=drift.message or ("Downgrade to an older version." if is_downgrade else ""),
    )


def _build_unchanged_row(deployed: DeployedArtifact) -> DiffRow:
    return DiffRow(
        name=deployed.display_name,
        kind="not in this release, unchanged",
        change="unchanged",
        old=deployed.digest,
        old_detail=deployed.version,
        new=deployed.digest,
        new_detail=deployed.version,
        url=reverse("releases:artifact-version", args=[deployed.version_id]),
    )


def _get_workloads(detail: ChangeRequestDetail) -> Mapping[str, list[str]]:
    """Return each artifact's workloads and containers from the approval statement, and its reference."""
    workloads: dict[str, list[str]] = defaultdict(list)
    statement = detail.change_request.statement
    for binding in statement.document["target"].get("bindings", ()) if statement else ():
        workload = f"{binding['kind']} {binding['workload']}"
        if "container" in binding:  # An InferenceService has no container.
            workload = f"{workload}, container {binding['container']}"
        workloads[binding["artifact"]].append(workload)
    for name, text in Delivery.parse(detail.change_request.delivery or {}).references.items():
        workloads[name].append(text)
    return workloads


def _build_metric_rows(
    detail: ChangeRequestDetail, version: ArtifactVersion, old: DeployedArtifact | None
) -> Iterator[DiffRow]:
    """Yield the metrics that differ from those of the deployed version."""
    if old is None:
        return
    new, current = (_get_metrics(detail, pk) for pk in (version.pk, old.version_id))
    if new is None or current is None:
        return
    before, after = _format_facts(current.facts), _format_facts(new.facts)
    names = [name for name in {**before, **after} if before.get(name) != after.get(name)]
    for name in names[:MAX_METRICS]:
        yield DiffRow(
            name=name,
            kind=version.artifact.display_name,
            change=_classify_change(before, after, name),
            old=_name_dataset(current.facts, name, before.get(name, "")),
            new=_name_dataset(new.facts, name, after.get(name, "")),
            is_digest=False,
        )


def _get_metrics(detail: ChangeRequestDetail, version_id: int) -> Parsed | None:
    """Return the version's merged metrics reports. A closed request keeps those that it ended with."""
    latest = detail.context.reports.merged.get((version_id, "metrics"))
    if latest is None or not detail.change_request.is_final:
        return latest
    data = detail.context.models.compared_data.get(version_id)
    if data is None or not data.metrics:
        return None
    return merge_reports(data.metrics[::-1])[-1]


def _name_dataset(facts: Mapping[str, Any], name: str, value: str) -> str:
    dataset = facts.get("dataset")
    is_score = value and not isinstance(facts.get(name), str)
    return f"{value} on {dataset}" if is_score and isinstance(dataset, str) else value


def _format_facts(facts: Mapping[str, Any]) -> dict[str, str]:
    return dict(format_facts(facts))


def _classify_change(before: Mapping[str, str], after: Mapping[str, str], name: str) -> str:
    if name not in before:
        return "added"
    return "changed" if name in after else "removed"
