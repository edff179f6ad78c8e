"""What an evaluation stores for the request's record; see ``releases.records.writing``."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Any, Final

from catalog.artifacts.author_accounts import get_identity_keys, needs_account
from catalog.artifacts.author_statements import get_declarers
from catalog.artifacts.authors import is_vouched_name, mark_as_vouched
from catalog.models import ArtifactKind, ArtifactVersion
from common.ticket_keys import find_ticket_keys
from releases.contents.author_credits import SCRIPTS, AuthorCredit, is_mlflow_user
from releases.contents.parties import Origin, StoredAuthor
from releases.contents.stored_summary import AuthorSource, StoredSummary
from releases.context.change import ChangeContext
from releases.evaluation.result import ChangeRequestEvaluation
from releases.model_review.comparison.row_summary import summarize_scores
from releases.rules.failed_reports import FailedReport, find_failed_reports
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict, TestingStatus
from report_formats.discovery import get_test_kinds
from report_formats.outcomes import EvidenceOutcome

MAX_COMMITS: Final = 250
MAX_TICKETS: Final = 100
SUPPORTING_KINDS: Final = (ArtifactKind.CHART, ArtifactKind.DATASET)
"""These need no tests of their own if the release has other items."""


def summarize_change(evaluation: ChangeRequestEvaluation) -> dict[str, Any]:
    """Return the value of ``ChangeRequest.summary``."""
    context = evaluation.context
    commits, provider = _list_commits(context), context.people.provider
    further = context.further_commits
    listing = {*context.history.versions, *(version for row in further for version in row.versions)}
    versions = sorted(listing, key=lambda row: row.pk)
    written = {(row.user.pk, row.merge.commit) for row in provider.writers}
    has_changed_model = any(row.artifact.kind == ArtifactKind.MODEL for row in context.changed)
    return StoredSummary(
        commits=list(islice(commits, MAX_COMMITS)),
        commit_count=len(commits),
        tickets=find_ticket_keys("\n".join(commits.values()))[:MAX_TICKETS],
        authors=sorted(
            {
                *context.people.authors.known,
                *(evaluation.gate_check.code_review or {}).get("authors", ()),
            }
        ),
        has_former_authors=context.people.authors.has_former_authors,
        skips_history=bool(context.history.claimed_starts or context.history.unlisted_starts),
        versions=[version.pk for version in versions],
        author_counts=[len(version.authors) for version in versions],
        deployed_versions=context.applied_version_ids,
        has_values_commits=bool(context.values_history.commits),
        is_rollback=context.restored is not None,
        origins=list(_find_origins(evaluation)),
        further_commits=[commit["id"] for row in further for commit in row.commits],
        provider_commits=sorted(map(list, written)),
        mergers=sorted({user.pk for user in provider.mergers}),
        author_source=_get_author_source(context),
        has_unvouched_model=any(
            _is_registry_name(context, row) and not is_vouched_name(row.author)
            for row in context.history.credits
        ),
        awaits_provider=_awaits_provider(context),
        vouchers={str(row.pk): row.vouched_by for row in versions if row.vouched_by},
        vouched_names=list(_find_vouched_names(context, versions)),
        lookups=provider.lookups,
        has_earlier_rules=context.people.has_earlier_rules,
        scores=list(summarize_scores(context.models.comparisons)) if has_changed_model else [],
    ).serialize()


def _list_commits(context: ChangeContext) -> dict[str, str]:
    """Return ID → title. Only the Git provider shows the scripts' commits if no build lists them."""
    commits = dict(context.history.commits)
    for further in context.further_commits:
        commits |= {row["id"]: row["title"] for row in further.commits if row["id"] not in commits}
    for writer in context.people.provider.writers:
        if writer.part == SCRIPTS:
            commits.setdefault(writer.merge.commit, "")
    return commits


def _find_vouched_names(
    context: ChangeContext, versions: Sequence[ArtifactVersion]
) -> Iterator[list[int]]:
    """Leave out the names that an unconfirmed job reported. They are one person's claim."""
    credited = defaultdict(list)
    for credit in context.history.credits:
        for pk in credit.version_ids if is_vouched_name(credit.author) else ():
            credited[pk].append(credit.author)
    for version in (row for row in versions if row.pk in credited):
        for position, author in enumerate(version.authors):
            if mark_as_vouched(author) in credited[version.pk] and not get_declarers(
                version, position
            ):
                yield [version.pk, position]


def _awaits_provider(context: ChangeContext) -> bool:
    """Only the commits that CI listed are looked up later, so unlisted script commits stay unknown."""
    people, provider = context.people, context.people.provider
    if not provider.is_unread or {} in people.listed_authors.unmatched:
        return False
    scripts = context.target.scripts
    if scripts and not scripts.versions and SCRIPTS not in provider.read_parts:
        return False
    return provider.gaps.keys() >= set(people.author_gaps)


def _get_author_source(context: ChangeContext) -> str:
    provider = context.people.provider
    if provider.is_unread:
        return AuthorSource.UNREAD
    if not provider.rests_on_addresses:
        return AuthorSource.PROVIDER
    has_commit_authors = any(
        isinstance(credit.author, Mapping) and not _is_registry_name(context, credit)
        for credit in context.history.credits
    )
    return AuthorSource.ADDRESSES if has_commit_authors else ""


def _find_origins(evaluation: ChangeRequestEvaluation) -> Iterator[Origin]:
    """Yield the merges that the Git provider has shown, if all their authors have accounts."""
    context, review = evaluation.context, evaluation.gate_check.code_review
    merges = {merge.commit: merge for merge in context.people.provider.merges}
    accounts, reviewed = dict(context.people.provider.accounts), set()
    if review:
        reviews = context.gates.code_reviews
        merges |= {merge.commit: merge for _, source in reviews.ranges for merge in source.merges}
        accounts |= reviews.accounts.users
        checked = {pull["number"] for pull in review["pull_requests"]}
        reviewed = {commit for commit, merge in merges.items() if merge.number in checked}
        reviewed -= {problem["commit"] for problem in review["problems"]}

    def find_users(author: Mapping[str, str]) -> list[StoredAuthor]:
        return [{"user": accounts[key].pk} for key in get_identity_keys(author) if key in accounts]

    for commit, merge in merges.items():
        writers = [find_users(author) for author in merge.authors if needs_account(author)]
        if (commit in reviewed or merge.has_known_pushers) and all(writers):
            yield {
                "commits": merge.commits,
                "writers": [user for users in writers for user in users],
                "merged_by": find_users({"login": merge.merged_by}),
                "is_reviewed": commit in reviewed,
            }


def get_test_status(evaluation: ChangeRequestEvaluation) -> TestingStatus:
    """Return the worst status among the changed items. A failure counts even if no gate reads it."""
    kinds = get_test_kinds()
    policy_gates = evaluation.policy.gates if evaluation.policy else ()
    gates = {gate.name: gate for gate in policy_gates if gate.compare or gate.evidence in kinds}
    results = [row for row in evaluation.gates if row.gate in gates and row.outcome.applicable]
    verdicts = {row.outcome.outcome for row in results}
    failures = [
        row
        for row in find_failed_reports(evaluation.context, evaluation.gates)
        if row.report.kind in kinds
    ]
    if GateVerdict.FAIL in verdicts or any(map(_is_unexcused, failures)):
        return TestingStatus.FAILED
    if GateVerdict.WAIVED in verdicts:
        return TestingStatus.WAIVED
    passed = [
        row for row in results if _has_passed(row, is_rollback=bool(evaluation.context.restored))
    ]
    is_tested = all(
        any(row.covers(version, gates[row.gate]) for row in passed)
        for version in _get_subjects(evaluation)
    )
    is_complete = all(verdict.is_passing for verdict in verdicts)
    return (
        TestingStatus.PASSED if passed and is_tested and is_complete else TestingStatus.NOT_CHECKED
    )


def _is_unexcused(failure: FailedReport) -> bool:
    """A model's evaluation passes at the policy's threshold. A test suite has no such threshold."""
    meets_threshold = failure.verdicts == {GateVerdict.PASS} and failure.report.kind != "junit"
    return not meets_threshold and failure.still_counts(unless={GateVerdict.WAIVED})


def _has_passed(result: GateFinding, *, is_rollback: bool) -> bool:
    outcomes = {report.outcome for report in result.sources}
    if result.outcome.outcome == GateVerdict.PASS or result.only_lacks_comparison:
        return outcomes != {EvidenceOutcome.INCONCLUSIVE}
    # In a rollback, a report that has since expired only warns.
    return is_rollback and outcomes == {EvidenceOutcome.PASS}


def _get_subjects(evaluation: ChangeRequestEvaluation) -> Sequence[ArtifactVersion]:
    steps = [
        row for row in evaluation.context.steps if row.to.artifact.kind not in SUPPORTING_KINDS
    ]
    return [step.to for step in steps or evaluation.context.steps if step.changes_content]


def _is_registry_name(context: ChangeContext, credit: AuthorCredit) -> bool:
    """A registry's username can be an email address, which is then stored like a commit's."""
    if is_mlflow_user(credit.author):
        return True
    if not (credit.was_trained and isinstance(credit.author, Mapping)):
        return False
    records = context.models.records
    return any(
        credit.author.get("email") in {row.trained_by, row.run_started_by, row.registered_by}
        for row in filter(None, map(records.get, credit.version_ids))
    )
