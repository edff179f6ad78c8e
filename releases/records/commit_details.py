"""The commits and pull requests that the page of a started or closed request lists."""

from dataclasses import asdict
from typing import Any

from releases.contents.commits import Commit, Reference, ReleaseCommits, get_author_names
from releases.context.change import ChangeContext
from releases.models import ChangeRecord, ChangeRequest
from releases.records.authors import iter_commits, load_versions


def capture_commits(request: ChangeRequest, deployed_ids: dict[int, int]) -> dict[str, Any]:
    """Return the difference from the versions that were deployed at the last evaluation.

    Names from Git stay in the versions' commit lists, where erasure finds them.
    """
    context = ChangeContext(request)
    context.applied_version_ids, context.version_graph = deployed_ids, None
    details = asdict(context.commits)
    for commit in (*details["new"], *details["taken_back"]):
        del commit["authors"]
    return {
        name: sorted(value) if isinstance(value, set) else value for name, value in details.items()
    }


def load_commits(record: ChangeRecord) -> ReleaseCommits | None:
    """Return what ``capture_commits`` stored; one query."""
    if (details := record.commit_details) is None:
        return None
    versions = load_versions(record.version_ids) if details["new"] else ()
    names = {
        row["id"]: get_author_names(row) for row, _ in iter_commits(record.change_request, versions)
    }
    return ReleaseCommits(
        **details
        | {name: set(details[name]) for name in ("starts", "claimed_ranges")}
        | {name: [Reference(**row) for row in details[name]] for name in ("merged", "tickets")}
        | {
            name: [Commit(**row, authors=names.get(row["id"], [])) for row in details[name]]
            for name in ("new", "taken_back")
        }
    )
