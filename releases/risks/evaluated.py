"""The risks that are found when a request is evaluated. ``collect_risks`` adds the others."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from django.template.defaultfilters import pluralize
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion, User
from models_registry.inventory.tiers import MODEL_KINDS
from releases.changes.list_rows import join_first, join_with_and
from releases.contents.claims import find_unseen_claims
from releases.contents.diffs import load_diff
from releases.contents.locations import changes_repository
from releases.evaluation.evaluator import ChangeRequestEvaluation
from releases.evaluation.failed_reports import Replacement
from releases.evaluation.manifest_gates import reads_manifest_diff
from releases.evaluation.regrouping import find_regrouped_releases
from releases.evaluation.target_dry_run import DryRunResult
from releases.gates.comparison import format_decimal
from releases.history import DeploymentHistory
from releases.history.refused_commits import find_refused_commits
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import ChangeKind, ChangeRequest, Evidence
from releases.models.validation import ValidationOutcome
from releases.risks.adverse_facts import find_adverse_facts
from releases.risks.earlier_requests import find_in_earlier_requests
from releases.risks.risk import Risk, Severity
from releases.risks.warnings import find_warning_risks
from releases.states import GateVerdict
from releases.validation.status import load_validation_statuses
from report_formats.discovery import get_evidence_kind
from report_formats.outcomes import EvidenceOutcome

MAX_FAILED_REPORTS: Final = 5
MAX_REPLACED_METRICS: Final = 10
MAX_VALUE_KEYS: Final = 20


def find_evaluated_risks(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> list[Risk]:
    """Return the risks in the content's history and reports, and in what the executor would do."""
    steps = evaluation.steps
    regrouped = find_regrouped_releases(change_request, steps, None, evaluation.restored)
    earlier = list(find_in_earlier_requests(change_request, steps))
    risks = [
        *_find_not_applied(change_request, evaluation),
        *_find_partial_rollback(change_request, evaluation),
        *earlier,
        *_find_refused_commits(change_request, evaluation, earlier),
        *_find_failed_reports(evaluation),
        *find_adverse_facts(evaluation.content_reports),
        *_find_rejected_models(evaluation),
        *islice(_find_replaced_metrics(evaluation), MAX_REPLACED_METRICS),
        *(Risk("regrouped_release", text, severity=Severity.SERIOUS) for text in regrouped),
        *_find_side_effects(change_request, evaluation),
        *_find_claims(change_request, evaluation),
        *(Risk("claimed_history", note) for note in evaluation.history.notes),
        *_find_unchecked_items(evaluation),
        *find_warning_risks(evaluation),
        *(Risk("unproven_location", text) for text in evaluation.location_problems),
    ]
    return [replace(risk, is_evaluated=True) for risk in risks]


def _find_not_applied(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> Iterator[Risk]:
    is_unchecked = evaluation.dry_run and evaluation.dry_run.result == DryRunResult.WAITING
    if change_request.imported or is_unchecked:
        return
    environment, delivery = change_request.environment, change_request.delivery
    versions = [step.to for step in evaluation.steps]
    messages = TARGET_NOT_APPLIED.load()(versions, environment, delivery)
    for step in evaluation.steps:
        artifact = step.to.artifact
        is_loaded = artifact.kind in {ArtifactKind.MODEL, ArtifactKind.PROMPT}
        is_contradicted = artifact.name in (delivery or {}).get("contradicted", ())
        if artifact.pk in messages and (step.changes_content or is_contradicted):
            names = [environment.project.slug, environment.name]
            url = reverse("deployments:target-settings", args=names)
            severity = Severity.SERIOUS if is_loaded else Severity.WARNING
            yield Risk("not_applied", messages[artifact.pk], url, "View target", severity)
    for message in (delivery or {}).get("warnings", ()):
        yield Risk("model_reference", message, severity=Severity.SERIOUS)


def _find_partial_rollback(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> Iterator[Risk]:
    if change_request.kind != ChangeKind.ROLLBACK:
        return
    environment = change_request.environment
    digests = {step.to.artifact_id: step.to.digest for step in evaluation.steps}
    history = DeploymentHistory.load(environment.pk)
    for item in history.left_behind(digests, restorable=False):
        message = (
            f"{item.name} stays at {item.label}, because it has no earlier version to restore."
        )
        yield Risk("partial_rollback", message)
    if skipped := history.find_skipped(digests):
        message = f"This rollback goes back past {join_first(skipped)}."
        yield Risk("skipped_versions", message)
    if items := history.left_behind(digests):
        names = ", ".join(sorted(f"{item.name} {item.label}" for item in items))
        message = (
            f"This rollback undoes only a part of a change, and keeps {names}. To restore everything, "
            "select Roll back on the environment's page, or run gatehouse rollback."
        )
        url = reverse("deployments:environment", args=[environment.project.slug, environment.name])
        yield Risk("partial_rollback", message, url, f"View {environment.name}", Severity.SERIOUS)


def _find_refused_commits(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation, earlier: Sequence[Risk]
) -> Iterator[Risk]:
    """Leave out the rejections that an earlier risk already quotes."""
    quoted = tuple(f" {label}." for risk in earlier for label in re.findall(r"CR-\d+", risk.url))
    for message in find_refused_commits(
        change_request,
        evaluation.steps,
        evaluation.history.commits,
        is_rollback=evaluation.restored is not None,
    ):
        if not message.endswith(quoted):
            yield Risk("refused_commit", message, severity=Severity.SERIOUS)


def _find_failed_reports(evaluation: ChangeRequestEvaluation) -> Iterator[Risk]:
    """A gate that reads a failed report and still passes must not hide it."""
    risks = []
    for failure in evaluation.failed_reports:
        report, verdicts = failure.report, {gate.outcome.outcome for gate in failure.gates}
        # The findings of an item's own scan are risks by name, with their own severity.
        is_named = failure.is_own and _has_only_findings(report)
        if GateVerdict.FAIL in verdicts or (verdicts and is_named):
            continue
        is_minor = (
            is_named
            or failure.replacement == Replacement.OTHER_PATH
            or not failure.is_changed
            or verdicts == {GateVerdict.PASS}
        )
        severity = Severity.WARNING if is_minor else Severity.SERIOUS
        url = report.get_absolute_url()
        risks.append(Risk("failed_report", failure.message, url, "View report", severity))
    risks.sort(key=lambda risk: not risk.is_serious)
    yield from risks[:MAX_FAILED_REPORTS]
    if count := len(risks[MAX_FAILED_REPORTS:]):
        message = f"{count} more report{pluralize(count)} failed."
        yield Risk("failed_report", message, "#cr-reports", "View reports")


def _find_replaced_metrics(evaluation: ChangeRequestEvaluation) -> Iterator[Risk]:
    for gate in evaluation.gates:
        for row, earlier, champion in gate.replaced_failures:
            if gate.item and row.value is not None:
                message = (
                    f"{champion or gate.item.artifact_version}: {row.label} is {format_decimal(row.value)}, "
                    f"replacing {format_decimal(earlier)}, with which the gate {gate.gate} fails."
                )
                yield Risk("replaced_metric", message, severity=Severity.SERIOUS)


def _find_rejected_models(evaluation: ChangeRequestEvaluation) -> Iterator[Risk]:
    models = [step.to for step in evaluation.steps if step.to.artifact.kind in MODEL_KINDS]
    statuses = load_validation_statuses(models) if models else {}
    for version in models:
        validation = statuses[version.pk].validation
        if validation and validation.outcome == ValidationOutcome.REJECTED:
            record = validation.inventory_model
            original = (
                "" if record.artifact_id == version.artifact_id else f", under the name {record}"
            )
            message = f"A validator rejected {version}{original}."
            yield Risk(
                "rejected_model", message, record.get_absolute_url(), "View model", Severity.SERIOUS
            )


def _has_only_findings(report: Evidence) -> bool:
    """A scan also fails if it finds secrets or does not finish."""
    is_scan = get_evidence_kind(report.kind).names_flaws
    return is_scan and report.outcome == EvidenceOutcome.FAIL and not report.facts.get("secrets")


def _find_claims(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> Iterator[Risk]:
    """Name each commit, because an approval lets a CI gate match it."""
    if change_request.imported:  # Gatehouse read these versions from the cluster
        return
    items = [step.to for step in evaluation.steps]
    names: dict[tuple[User, str], tuple[list[str], list[str]]] = {}
    for claim in find_unseen_claims(
        change_request.environment_id, [*items, *evaluation.history.versions]
    ):
        version = claim.version
        own, earlier = names.setdefault((claim.person, claim.method), ([], []))
        if version in items:
            own.append(
                f"{version} ({f'commit {version.commit[:12]}' if version.commit else 'no commit'})"
            )
        else:
            earlier.append(str(version))
    for (person, method), (own, earlier) in names.items():
        versions = join_with_and(
            [*own, *([f"the included {join_first(earlier)}"] if earlier else ())]
        )
        message = (
            f"{person.display_name} registered {versions} {method}. "
            "The content and its authors are that person's claim."
        )
        yield Risk("manual_version", message, "#authors-title", "View authors")


def _find_unchecked_items(evaluation: ChangeRequestEvaluation) -> Iterator[Risk]:
    policy_gates = evaluation.policy.gates if evaluation.policy else ()
    gates = {gate.name: gate for gate in policy_gates if gate.reads_reports}
    results = [row for row in evaluation.gates if row.gate in gates and row.outcome.applicable]

    def is_checked(version: ArtifactVersion) -> bool:
        artifact = version.artifact
        return any(
            result.covers(version, gates[result.gate])
            for result in results
            if artifact.kind == ArtifactKind.CHART or not reads_manifest_diff(gates[result.gate])
        )

    changed = [step.to for step in evaluation.steps if step.changes_content]
    if names := [str(version) for version in changed if not is_checked(version)]:
        yield Risk("unchecked_item", f"No gate checked a report about {join_first(names)}.")


def _find_side_effects(
    change_request: ChangeRequest, evaluation: ChangeRequestEvaluation
) -> Iterator[Risk]:
    """Name keys and fields only, because their values can be secrets."""
    link = ("#cr-manifests", "View diff")
    diff = load_diff(change_request)
    if keys := diff and diff["changed_values"]:
        message = f"It changes Helm values: {join_first(keys, MAX_VALUE_KEYS)}."
        yield Risk("helm_values", message, *link, Severity.SERIOUS)
    for message in evaluation.dry_run.side_effects if evaluation.dry_run else ():
        yield Risk("side_effect", message, *link, Severity.SERIOUS)
    if moved := [
        step.to.artifact.name
        for step in evaluation.steps
        if any(changes_repository(step.to, deployed.version) for deployed in step.present)
    ]:
        yield Risk("side_effect", f"It moves {join_first(moved)} to another image repository.")
