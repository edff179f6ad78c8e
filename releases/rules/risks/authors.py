"""The risks in who supplied a change's versions and history."""

from collections.abc import Iterator

from catalog.models import User
from common.text_lists import join_first, join_with_and
from releases.context.change import ChangeContext
from releases.context.loaders.claims import get_new_versions
from releases.reasons import Reason, Risk


def find_claimed_versions(context: ChangeContext) -> Iterator[Reason]:
    """Name each commit, because an approval lets a CI gate match it."""
    if context.change_request.imported:  # Gatehouse read these versions from the cluster
        return
    items = [step.to for step in context.steps]
    names: dict[tuple[User, str], tuple[list[str], list[str]]] = {}
    for claim in context.people.get_unseen_claims([*items, *context.history.versions]):
        version = claim.version
        is_unchanged = version in items and version not in get_new_versions(context.steps)
        if is_unchanged and version.digest in context.past.imported_digests:
            continue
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
        risk = Risk.MANUAL_VERSION(
            "{users} registered {versions} {method}. The content and its authors are self-reported.",
            versions=versions,
            method=method,
        ).with_users({person.pk: person.display_name})
        yield risk.with_link("#authors-title", "View authors")


def find_claimed_history(context: ChangeContext) -> Iterator[Reason]:
    for row in context.past.claimed_starts:
        registrar = row.version.registered_by
        template = (
            "{version} counts its commits from {commit:.8}, the commit of a manually registered version. "
            if row.node.rests_on_claim
            else "{users} registered {version}, and reported that commit {commit:.8} is already deployed. "
        ) + "Gatehouse has not verified this, and earlier commits and their authors may be missing."
        risk = Risk.CLAIMED_HISTORY(template, version=row.version, commit=row.node.base)
        yield risk.with_users({registrar.pk: registrar.username})


def find_only_bots(context: ChangeContext) -> Iterator[Reason]:
    if context.people.authors.has_only_bots:
        yield Risk.ONLY_BOTS()
