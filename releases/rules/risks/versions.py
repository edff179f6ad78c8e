"""The risks in which versions replace which."""

from collections import defaultdict
from collections.abc import Iterator

from django.urls import reverse
from django.utils.text import Truncator

from common.text_lists import join_first
from releases.changes.list_rows import get_change_request_url
from releases.contents.deployed_versions import DeployedVersion
from releases.contents.version_changes import VersionChange
from releases.context.change import ChangeContext
from releases.models.environment_state import UNCERTAIN_OUTCOMES
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding


def find_partial_rollback(context: ChangeContext) -> Iterator[Reason]:
    restoration = context.past.restoration
    if restoration is None:
        return
    environment = context.environment.name
    for item in restoration.find_left_behind(restorable=False):
        yield Risk.PARTIAL_ROLLBACK(
            "{artifact} stays at {version}, because it has no earlier version to restore.",
            artifact=item.name,
            version=item.label,
        )
    if skipped := restoration.skipped:
        yield Risk.SKIPPED_VERSIONS("This rollback goes back past {versions}.", versions=skipped)
    if items := restoration.find_left_behind(restorable=True):
        risk = Risk.PARTIAL_ROLLBACK(
            "This rollback undoes only a part of a change, and keeps {versions}. To restore everything, "
            "select Roll back on the environment's page, or run gatehouse rollback.",
            versions=", ".join(sorted(f"{item.name} {item.label}" for item in items)),
        )
        url = reverse("deployments:environment", args=[context.project.slug, environment])
        yield risk.with_link(url, f"View {environment}").serious()


def find_retired_artifacts(context: ChangeContext) -> Iterator[Reason]:
    """The history is loaded only for content that was deployed once, and is absent now."""
    for version in (step.to for step in context.steps if step.deployed_id is None):
        if any(row.deployed_at for row in context.past.outcomes.of(version)):
            history = context.past.deployments
            if version.artifact_id in history.retired:
                yield Risk.RETIRED_ARTIFACT(
                    "This brings back {artifact}, which was retired from {environment} at version {version}.",
                    artifact=version.artifact.display_name,
                    environment=context.environment.name,
                    version=history.retired[version.artifact_id].label,
                ).serious()


def find_uncertain_state(context: ChangeContext) -> Iterator[Reason]:
    """Name the latest attempt at other versions. Only a rollback is about one that is still running."""
    attempts = defaultdict(set)
    for row in context.possible_versions:
        if row.outcome in UNCERTAIN_OUTCOMES and row.version not in context.versions:
            attempts[row.number].add(str(row.version))
    if undoes := context.change_request.undoes_id:
        requested = {version.pk for version in context.versions}
        for attempt, item in context.past.deployments.uncertain_items:
            if attempt.number == undoes and item.version_id not in requested:
                attempts[undoes].add(f"{item.name} {item.label}")
    if not attempts:
        return
    number = max(attempts)
    yield Risk.UNCERTAIN_STATE(
        "CR-{change_request} has not succeeded, and may have deployed {versions}.",
        change_request=number,
        versions=sorted(attempts[number]),
    ).with_link(get_change_request_url(number), f"View CR-{number}")


def find_downgrades(context: ChangeContext) -> Iterator[Reason]:
    if findings := _find_undone(context, downgrades=True):
        changes = ", ".join(finding.label for finding in findings)
        yield Risk.DOWNGRADE("This is a downgrade: {changes}.", changes=changes).serious(findings)
    # For example a hotfix of an older line, or a version whose label has no order.
    if findings := _find_undone(context, downgrades=False):
        yield Risk.BUILT_LATER(
            "The deployed version was built later and may contain fixes that this release lacks: {changes}.",
            changes=", ".join(finding.label for finding in findings),
        ).serious(findings)


def _find_undone(context: ChangeContext, *, downgrades: bool) -> list[RiskFinding]:
    return [
        RiskFinding.of(
            Risk.DOWNGRADE, deployed.version.pk, label=_describe_version_change(step, deployed)
        )
        for step in context.steps
        for deployed in step.undone
        if step.is_downgrade_from(deployed) == downgrades
    ]


def _describe_version_change(step: VersionChange, present: DeployedVersion) -> str:
    note = "" if present.is_certain else " (deployment not verified)"
    return f"{present.version}{note} → {step.to.version}"


def find_removed_quarantines(context: ChangeContext) -> Iterator[Reason]:
    """The removal is a decision already. By someone involved, it is also a self-service risk."""
    for match in context.quarantines:
        if removed_at := match.bar.lifted_at:
            yield Risk.REMOVED_QUARANTINE(
                "{subject} was quarantined from {since} to {until}. See the Quarantine page for the reasons.",
                subject=match.what,
                since=match.bar.barred_at.date(),
                until=removed_at.date(),
            ).serious(findings=())


def explain_overtaking(number: int) -> Reason:
    """A later build need not be a newer version: it may be a hotfix of an older one."""
    return Risk.OVERTAKEN(
        "Overtaken: CR-{change_request} has another version and is ahead of this request.",
        change_request=number,
    ).with_link(get_change_request_url(number), f"View CR-{number}")


def find_removed_commits(context: ChangeContext) -> Iterator[Reason]:
    if context.applied_version_ids and (commits := context.commits.taken_back):
        names = [f"{row.short} {Truncator(row.title).chars(60)}".strip() for row in commits]
        risk = Risk.REMOVED_COMMITS(
            "Removes {count} deployed commit{count:plural}: {commits}.",
            count=len(commits),
            commits=join_first(names, limit=3).rstrip("."),
        )
        yield risk.with_link("#cr-commits", "View commits")
    yield from _find_older_scripts(context)


def _find_older_scripts(context: ChangeContext) -> Iterator[Reason]:
    """A model has no list of removed commits, although its commit decides which scripts deploy it."""
    if context.restored:
        return
    for step in context.steps:
        for deployed in step.relabeled_models:
            is_older = (deployed.version.pk, step.to.pk) in step.order.descents
            if is_older and step.to.commit == context.target.script_commit:
                yield Risk.REMOVED_COMMITS(
                    "This is a downgrade of the deployment scripts: {version} has the same content, "
                    "and was deployed from a later commit.",
                    version=deployed.version,
                )
