"""A write that makes an environment share a destination with a protected one needs that one's reviewer.

An action creates a ``DestinationCheck`` before it writes and calls ``review`` afterwards, so it does not need
to know which destinations its write affects.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final

from catalog.models import ConfigChange, Environment, Project, User
from catalog.permissions import GlobalPermission, Permission
from catalog.protection.arguments import encode
from catalog.protection.overlaps import DESTINATION_SOURCE, Overlap
from catalog.protection.required_protection import apply_required_protection
from catalog.protection.review import close_proposals, is_replaying, require_second_approver

_SHARING_SUMMARY: Final = "Share a deployment destination between projects"
_DESTINATIONS_FIELD: Final = "shared destinations"


class DestinationCheck:
    """Compares the overlaps of some projects' environments before and after a write."""

    def __init__(self, *project_ids: int) -> None:
        self._source = DESTINATION_SOURCE.load()
        self._project_ids = project_ids
        self._before = self._source.find_overlaps(project_ids)

    def review(
        self,
        *,
        summary: str,
        before: Mapping[str, Any],
        after: Mapping[str, Any],
        project: Project | None,
        environments: Iterable[Environment] = (),
        permission: Permission | GlobalPermission = Permission.MANAGE_PROJECT,
        reconsider: Callable[[Overlap], bool] = lambda _: False,
        by: User,
    ) -> None:
        """Call this instead of ``require_second_approver``, after the write is saved.

        Once a new overlap is approved, both of its environments are protected.

        Args:
            environments: the protected environments that the write affects in any case.
            permission: what qualifies a reviewer. ``edit_policies`` means that the write escapes a
                baseline, which needs a review even without a protected environment.
            reconsider: selects existing overlaps with protected environments that need a review too.
        """
        self._source.drop_unused_claims(self._project_ids)
        overlaps = [
            overlap
            for overlap in self._source.find_overlaps(self._project_ids)
            if not any(known.covers(overlap) for known in self._before)
            or (overlap.other.protected and reconsider(overlap))
        ]
        involved = {end for overlap in overlaps for end in (overlap.environment, overlap.other)}
        affected = {*environments, *(end for end in involved if end.protected)}
        if not affected and permission != GlobalPermission.EDIT_POLICIES:
            return
        shared = _describe(overlaps, project)
        foreign = {end for end in affected if project and end.project_id != project.pk}
        if project and foreign:
            # The other project's reviewer suffices for an environment that has nothing to lose yet.
            in_use = filter(self._source.has_deployments, affected - foreign)
            require_second_approver(
                summary=_SHARING_SUMMARY,
                before={},
                after=shared,
                permission=permission,
                environments=[*foreign, *in_use],
                details=(project, before, {"change": summary, **after}),
            )
        else:
            require_second_approver(
                summary=summary,
                before=before,
                after={**after, **shared},
                permission=permission,
                project=project,
                environments=affected,
            )
        self._source.record_reviewed(overlaps)
        apply_required_protection(involved, by=by)


def cancel_sharing_proposals(
    project_id: int, description: str, reason: str, *, subject: Environment | None = None
) -> None:
    """Close a project's pending requests to share a destination, after it has chosen differently.

    Args:
        description: the beginning of the destination's description.
        subject: only close the requests that change this environment.
    """
    if is_replaying():
        return  # an approved request is not a different choice
    changes = ConfigChange.objects.pending().filter(
        summary=_SHARING_SUMMARY, diff__contains=[{"project": project_id}]
    )
    if subject is not None:
        changes = changes.filter(arguments__0__0=encode(subject))
    matching = [
        change.pk
        for change in changes
        for row in change.diff
        if row["field"] == _DESTINATIONS_FIELD and row["after"].startswith(description)
    ]
    close_proposals(ConfigChange.objects.pending().filter(pk__in=matching), reason)


def _describe(overlaps: Collection[Overlap], project: Project | None) -> dict[str, Any]:
    """Name environments only if all of them are in the project whose members see the diff."""
    if not overlaps:
        return {}
    ends = {end for overlap in overlaps for end in (overlap.environment, overlap.other)}
    is_local = project is not None and {end.project_id for end in ends} == {project.pk}
    return {
        _DESTINATIONS_FIELD: ", ".join(sorted({overlap.description for overlap in overlaps})),
        "shared by": ", ".join(sorted(end.name for end in ends))
        if is_local
        else f"{len(ends)} environments",
        "effect": "Each can change what the other runs, under its own policy. Both will be protected.",
        **({"report-only mode": "ends"} if any(end.report_only for end in ends) else {}),
    }
