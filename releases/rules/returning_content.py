"""Content that was refused, and returns as another build, release, digest or label."""

from collections.abc import Iterator

from releases.context.change import ChangeContext
from releases.context.loaders.regrouped_releases import is_adverse_report
from releases.evidence.related_reports import exclude_rerun_reports
from releases.models import ChangeKind
from releases.reasons import Reason, Risk


def find_refused_commits(context: ChangeContext) -> list[Reason]:
    """Return the refusals whose commit has not been approved in the environment since."""
    reasons = []
    for version, commit, at, number, builds, is_rolled_back in context.past.refusals:
        # An unchanged item is part of every approved release, which says nothing about its commit.
        is_added = version.commit in context.release_history.commits
        if is_rolled_back:
            was_deployed = any(row.number == number and row.deployed_at for row in builds)
            template = (
                "It brings back commit {commit:.8} of CR-{change_request}, which was rolled back"
            )
            template += "." if was_deployed else " or stopped."
            reason = Risk.REFUSED_COMMIT(
                template,
                commit=commit,
                change_request=number,
            )
        elif is_added and any(row.was_approved() and row.at > at for row in builds):
            continue
        elif number:
            reason = Risk.REFUSED_COMMIT(
                "It includes commit {commit:.8}, which was rejected in CR-{change_request}.",
                commit=commit,
                change_request=number,
            )
        else:
            reason = Risk.REFUSED_COMMIT(
                "It includes commit {commit:.8}, which was quarantined with {version}.",
                commit=commit,
                version=version,
            )
        reasons.append(reason.serious(since=at))
    return list(dict.fromkeys(reasons))


def find_regrouped_releases(context: ChangeContext) -> Iterator[Reason]:
    """Yield the quarantined or failed releases that the change would put together.

    Adding an artifact, leaving out one that is deployed already, or deploying the rest later changes the
    release's digest, but not the deployed content.
    """
    if (found := context.past.regrouped_releases) is None:
        return
    restored_at = context.restored.deployed_at if context.restored else None
    # A removed quarantine counts too, because this release's self-service check does not see it.
    quarantined = {row.digest for row in found.quarantines if not (restored_at and row.lifted_at)}
    reports = found.reports
    own = [row for row in reports if row.release_id == context.release.pk]
    failures = [
        row
        for row in reports
        if row.release_id != context.release.pk and is_adverse_report(row)
        if not (restored_at and row.added_at < restored_at)
    ]
    failures = list(exclude_rerun_reports(failures, own))
    failed = {row.release_id for row in failures}
    # Without protection, a report that no gate reads does not delay a rollback.
    is_lenient = context.restored and not context.environment.protected
    gated = {row.release_id for row in failures if row.kind in context.gates.evidence_kinds}
    for release, _, others in found.releases:
        if (
            release.pk in failed or release.content_digest in quarantined
        ) and others <= found.running:
            yield Risk.REGROUPED_RELEASE(
                "It would run all of release {release}, which {problem}.",
                release=release,
                problem="had a failed report" if release.pk in failed else "was quarantined",
            ).serious(
                when=not is_lenient or release.pk in gated or release.content_digest in quarantined
            )


def find_location_problems(context: ChangeContext) -> Iterator[Reason]:
    """Yield why a URI may have other content than its digest says."""
    request = context.change_request
    if context.restored is None and not request.imported:
        yield from _find_reused_uris(context)
        if request.kind != ChangeKind.EMERGENCY:  # it claims nothing from earlier labels
            yield from _find_other_locations(context)


def _find_reused_uris(context: ChangeContext) -> Iterator[Reason]:
    """The files at a URI whose content was held back may be new, but nothing proves that."""
    for step in context.steps:
        deployed = step.deployed_id or 0
        for version, other, is_quarantined in context.past.held_back_locations:
            if version == step.to and (is_quarantined or deployed < other.pk < version.pk):
                yield Risk.UNPROVEN_LOCATION(
                    "{version} has the URI of {other}, which {problem}, and its digest is not enforced.",
                    version=version,
                    other=other,
                    problem="is quarantined" if is_quarantined else "was held back here",
                )
                break


def _find_other_locations(context: ChangeContext) -> Iterator[Reason]:
    """Labels of one digest share their reports and history, which may describe another label's files."""
    others = dict(reversed(context.target.relocated_labels))
    for step in context.steps:
        is_deployed = {deployed.version.uri for deployed in step.present} == {step.to.uri}
        if step.to in others and (step.changes_content or not is_deployed):
            yield Risk.UNPROVEN_LOCATION(
                "{version} has the digest of {other}, but nothing ensures that its URI has the same content.",
                version=step.to,
                other=others[step.to].version,
            )
