"""The one definition of an environment's health, for its page, the project page and the dashboard.

``EnvironmentSummary`` stores whether it is ``problem``, so a new kind of problem needs a new
``SUMMARY_FORMAT``, and inputs that mark the summary as stale. See ``deployments.inventory.derivation``.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from django.db.models import TextChoices
from django.template.defaultfilters import pluralize
from django.urls import reverse
from django.utils import timezone
from django.utils.http import urlencode

from catalog.models import Environment
from catalog.templatetags.status_styles import StatusStyle, get_status_style
from common.text_lists import join_first
from deployments.executors.registry import get_executor
from deployments.findings.kinds.manual_fix import KIND as MANUAL_FIX
from deployments.findings.registry import get_finding_kinds
from deployments.live_state.deployed_state import DeployedState
from deployments.models import DeploymentState
from deployments.status.live_status import LiveStatus, get_live_status
from deployments.status.unregistered import UNREGISTERED_MESSAGE, may_run_unregistered
from models_registry.models import FindingState, Severity
from models_registry.models.finding import FindingKind as ModelFindingKind
from releases.blockers.calendar import find_calendar_blockers
from releases.calendar.environment_calendar import EnvironmentCalendar
from releases.changes.list_rows import get_change_request_url
from releases.quarantine.lookup import QuarantineMatch

PROBLEM_SEVERITIES: Final = (Severity.CRITICAL, Severity.HIGH)
"""An open finding of these severities is a problem. Other open findings are warnings."""

_MAX_NAMED_VULNERABILITIES: Final = 5
_TONE_ORDER: Final = ("bad", "warn", "neutral")
_MODEL_FINDING_TITLES: Final = dict(ModelFindingKind.choices)
_ROLLOUT_MESSAGE: Final = (
    "The snapshots do not show only the deployed versions yet. A difference that is reported more than "
    "15 minutes after the deployment opens a finding. After a rename, retire the old name."
)
_UNKNOWN_STYLE: Final = StatusStyle("bad", "help-octagon", "Unknown state")
_UNAPPROVED_STYLE: Final = StatusStyle("neutral", "eye", "Deployed in report-only mode")
_RESTRICTION_STYLES: Final = {
    "freeze": get_status_style("frozen"),
    "lock": get_status_style("locked"),
    "closed_window": StatusStyle("warn", "calendar-x", "Outside change window"),
}


class HealthStatus(TextChoices):
    """The overall status of an environment."""

    PROBLEM = "problem", "Something is wrong now"
    WARNING = "warning", "Needs attention"
    UNVERIFIED = "unverified", "The live state is not verified"
    IN_SYNC = "in_sync", "The approved content is observed running"
    EMPTY = "empty", "Nothing is deployed"


@dataclass(frozen=True)
class Condition:
    """One fact about an environment, with the page on which to act on it."""

    kind: str
    style: StatusStyle
    message: str
    url: str = ""
    action: str = ""


@dataclass(frozen=True, kw_only=True)
class Health:
    """An environment's health.

    Attributes:
        badge: the worst problem or warning, or else how far the live state is verified.
        issues: problems, then warnings, then accepted risks.
        notes: why the live state is not, or not fully, verified.
        drifted: the artifacts that do not run as approved, even if the risk was accepted.
        manual_fixes: the self-reported version of each manually fixed artifact; empty if it has none.
    """

    status: HealthStatus
    badge: StatusStyle
    issues: Sequence[Condition]
    notes: Sequence[Condition]
    drifted: frozenset[str]
    is_observed: bool
    manual_fixes: Mapping[str, str]

    @property
    def reported_versions(self) -> str:
        """The manual fixes as display text."""
        return ", ".join(f"{name} {label}".strip() for name, label in self.manual_fixes.items())

    @property
    def is_unknown(self) -> bool:
        """Whether a deployment may have replaced the recorded versions."""
        return any(issue.kind == "unknown_state" for issue in self.issues)


def assess_health(
    environment: Environment,
    state: DeployedState,
    quarantines: Sequence[QuarantineMatch],
    critical: Sequence[str] = (),
) -> Health:
    """Return the health of an environment from ``with_live_status``. Runs no queries.

    Args:
        critical: ``EnvironmentSummary.critical``.
    """
    live = get_live_status(environment)
    issues = sorted(
        [
            *_find_unregistered(environment, state),
            *_find_issues(state, quarantines, live),
            *_describe_vulnerabilities(critical),
            *_find_not_applied(state),
            *_find_overdue_source(environment, live),
        ],
        key=lambda issue: _TONE_ORDER.index(issue.style.tone),
    )
    drifted = frozenset(finding["artifact"] for finding in live.findings if finding["artifact"])
    if issues and issues[0].style.tone != "neutral":
        badge = issues[0].style
        status = HealthStatus.PROBLEM if badge.tone == "bad" else HealthStatus.WARNING
    elif drifted:
        status, badge = HealthStatus.WARNING, StatusStyle("warn", "shield-x", "Drift accepted")
    else:
        status, badge = _assess_verification(environment, state, live)
    return Health(
        status=status,
        badge=badge,
        issues=issues,
        notes=[
            *_explain_report_only(environment, state),
            *_explain_verification(environment, state, live),
        ],
        drifted=drifted,
        is_observed=not live.why_not,
        manual_fixes={
            row["artifact"]: row["version"]
            for row in live.findings
            if row["kind"] == MANUAL_FIX.name
        },
    )


def find_restrictions(
    environment: Environment, calendar: EnvironmentCalendar, at: datetime
) -> list[Condition]:
    """Return the freezes, locks, closed change windows and the pin that block promotions.

    In a report-only environment they do not, so return that instead.
    """
    return describe_restrictions(environment, calendar, get_live_status(environment).pinned_by, at)


def describe_restrictions(
    environment: Environment, calendar: EnvironmentCalendar, rollback: int | None, at: datetime
) -> list[Condition]:
    """Like ``find_restrictions``, given the number of the rollback that pinned the environment."""
    if environment.report_only:
        message = "Pipelines deploy without approval, and no check or freeze blocks them."
        return [Condition("report_only", get_status_style("report_only"), message)]
    restrictions = [
        Condition(blocker.name, _RESTRICTION_STYLES[blocker.name], blocker.message)
        for blocker in find_calendar_blockers(calendar, at)
    ]
    if rollback:
        message = (
            f"{environment.name} is pinned by the rollback CR-{rollback}. Only rollbacks and "
            "emergency changes can be deployed."
        )
        restrictions.append(Condition("pin", StatusStyle("warn", "hand-stop", "Pinned"), message))
    return restrictions


def _find_unregistered(environment: Environment, state: DeployedState) -> Iterator[Condition]:
    if may_run_unregistered(environment, [run.since for run in state.applied]):
        yield Condition("unknown_state", _UNKNOWN_STYLE, UNREGISTERED_MESSAGE)


def _find_issues(
    state: DeployedState, quarantines: Sequence[QuarantineMatch], live: LiveStatus
) -> Iterator[Condition]:
    for match in quarantines:
        style = StatusStyle("bad", "ban", "Quarantined content is deployed")
        url = reverse("portal:bar", args=[match.bar.pk])
        yield Condition("quarantine", style, match.sentence, url, "View quarantine")
    for doubt in state.doubts:
        url = get_change_request_url(doubt.number)
        yield Condition("unknown_state", _UNKNOWN_STYLE, doubt.sentence, url, "View deployment")
    yield from map(_describe_finding, live.findings)
    last = live.last_deployment
    if (
        last is not None
        and last["state"] != DeploymentState.SUCCEEDED
        and all(doubt.number != last["number"] for doubt in state.doubts)
    ):
        yield Condition(
            "failed_deployment",
            StatusStyle("bad", "alert-triangle", f"Last deployment {last['state']}"),
            f"CR-{last['number']}: {last['reason']}",
            get_change_request_url(last["number"]),
            "View deployment",
        )


def _find_not_applied(state: DeployedState) -> Iterator[Condition]:
    if not state.not_applied:
        return
    number = state.not_applied[0].number
    names = join_first([f"{run.display_name} {run.version}" for run in state.not_applied])
    message = (
        f"CR-{number} did not apply these items: {names}. Bind or list them in the target and "
        "request them again, or deploy a release without them."
    )
    style = replace(get_status_style("items_not_applied"), tone="bad")
    yield Condition(
        "not_applied", style, message, get_change_request_url(number), "View deployment"
    )


def _find_overdue_source(environment: Environment, live: LiveStatus) -> Iterator[Condition]:
    reported_until = environment.target.reported_until if live.is_watchable else None
    if reported_until and reported_until <= timezone.now():
        message = (
            "A source missed its report. Check its job, or retire it under Snapshots in the "
            "environment's settings."
        )
        style = replace(get_status_style("snapshot_overdue"), tone="bad")
        yield Condition("snapshot_overdue", style, message)


def _describe_vulnerabilities(names: Sequence[str]) -> Iterator[Condition]:
    if not names:
        return
    label = f"{len(names)} critical vulnerabilit{pluralize(len(names), 'y,ies')}"
    listed = ", ".join(filter(None, names[:_MAX_NAMED_VULNERABILITIES]))
    more = len(names) - _MAX_NAMED_VULNERABILITIES
    message = (
        f"{label} without a waiver: {listed or 'no ID'}{f' and {more} more' if more > 0 else ''}."
    )
    url = f"{reverse('deployments:inventory')}?{urlencode({'vulnerability': listed})}"
    yield Condition(
        "vulnerability", StatusStyle("bad", "bug", label), message, url, "View inventory"
    )


def _describe_finding(finding: Mapping[str, Any]) -> Condition:
    kind = get_finding_kinds().get(finding["kind"])
    title = kind.title if kind else str(_MODEL_FINDING_TITLES.get(finding["kind"], "Open finding"))
    is_drift = bool(finding["artifact"])
    if finding["state"] == FindingState.ACCEPTED:
        style, action = StatusStyle("neutral", "eye", f"{title} (risk accepted)"), "View finding"
    else:
        tone = "bad" if finding["severity"] in PROBLEM_SEVERITIES else "warn"
        style = StatusStyle(tone, "shield-x" if is_drift else "alert-triangle", title)
        action = "Review drift" if is_drift else "Review finding"
    url = (
        reverse("models_registry:model", args=[finding["model"]])
        if finding["model"]
        else reverse("deployments:finding", args=[finding["pk"]])
    )
    message = finding["sentence"]
    if finding.get("fix") and finding["kind"] != MANUAL_FIX.name:
        message += " This was recorded as a manual fix."
    return Condition("drift" if is_drift else "finding", style, message, url, action)


def _assess_verification(
    environment: Environment, state: DeployedState, live: LiveStatus
) -> tuple[HealthStatus, StatusStyle]:
    if not state.runs:
        return HealthStatus.EMPTY, get_status_style("empty")
    if state.in_progress:
        return HealthStatus.UNVERIFIED, get_status_style("deploying")
    if state.report_only:
        return HealthStatus.UNVERIFIED, _UNAPPROVED_STYLE
    if badge := _find_missing_verification(environment, state, live):
        return HealthStatus.UNVERIFIED, get_status_style(badge)
    return HealthStatus.IN_SYNC, get_status_style("as_approved")


def _find_missing_verification(
    environment: Environment, state: DeployedState, live: LiveStatus
) -> str:
    reported_until = environment.target.reported_until if live.is_watchable else None
    if reported_until:
        return _find_missing_snapshot(environment, state, live)
    if live.why_not or not state.verified or any(run.needs_sources for run in state.runs):
        return "not_seen"
    return "" if all(run.verification.is_verified for run in state.items) else "partly_verified"


def _find_missing_snapshot(environment: Environment, state: DeployedState, live: LiveStatus) -> str:
    if live.why_not:
        return "not_compared"
    hosted = (run for run in state.items if run.is_hosted)
    if not (
        environment.target.reports_match and all(run.verification.is_verified for run in hosted)
    ):
        return "awaiting_snapshot"
    return "" if state.all_compared else "partly_verified"


def _explain_report_only(environment: Environment, state: DeployedState) -> Iterator[Condition]:
    if state.report_only and not environment.report_only:
        releases = ", ".join(sorted({run.release for run in state.runs if run.report_only}))
        message = f"Deployed in report-only mode, before the policy was enforced: {releases}."
        yield Condition("report_only", _UNAPPROVED_STYLE, message)


def _explain_verification(
    environment: Environment, state: DeployedState, live: LiveStatus
) -> Iterator[Condition]:
    target = getattr(environment, "target", None)
    if target is None:
        message = "No deployment target is configured, so releases cannot be deployed here."
        yield Condition("no_target", StatusStyle("warn", "server", "No target"), message)
        return
    if not state.release or state.doubts:
        return
    if state.in_progress:
        yield Condition("not_verified", get_status_style("deploying"), state.in_progress.sentence)
        return
    executor = get_executor(target)
    if not state.verified and not (executor.compares_digests or target.reported_until):
        label, detail = "Not verified", "Digests were not verified."
        changed = {finding["artifact"] for finding in live.findings}
        if names := [
            run.display_name for run in state.verified_by_job if run.artifact not in changed
        ]:
            only = "only " if len(names) < len(state.applied) else ""
            label = "Not observed"
            detail = f"The job verified {only}{join_first(names)}. The live state was not observed."
        message = f"Deployed {executor.adverb}. {detail}"
        yield Condition("not_compared", StatusStyle("neutral", "eye-off", label), message)
        return
    if live.why_not:
        yield Condition("not_observed", get_status_style("not_seen"), live.why_not)
    elif target.reported_until and not target.reports_match and not live.findings:
        yield Condition("not_observed", get_status_style("awaiting_snapshot"), _ROLLOUT_MESSAGE)
    yield from _explain_unverified_items(state)


def _explain_unverified_items(state: DeployedState) -> Iterator[Condition]:
    for run in state.items:
        if not run.verification.is_verified:
            message = f"{run.display_name}: {run.verification.reason}"
            yield Condition("not_verified", get_status_style("partly_verified"), message)
