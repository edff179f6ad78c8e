"""Policies, their published versions, and the version that is active in an environment."""

import re
from functools import partial
from typing import Any

from catalog.models import Environment, Project, User
from portal.configuration.credentials import restore
from portal.configuration.run import Change, Run
from portal.configuration.schema import Entry
from portal.configuration.source import Path
from portal.configuration.state import ProjectState, describe_activation
from releases.actions.activate_policy import activate_policy
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import find_policy_problems, save_policy_version
from releases.approvals.blocking_authors import get_policy_warnings
from releases.models import Policy, PolicyVersion
from releases.policy.document import Policy as Document
from releases.policy.unmatched_gates import describe_unmatched_gates
from releases.policy_names.checks import check_names
from releases.policy_names.recent_builds import RecentBuilds


def apply_policy(run: Run, entry: Entry, project: Project | None = None) -> None:
    """Create a policy and publish its new versions. With a project, it is that project's own."""
    name = entry["name"]
    policy = Policy.objects.visible_to(run.user).filter(name=name).first()
    if policy is None:
        change = Change("create", "policy", name, entry.path, after=entry.pick("title"))
        action = partial(create_policy, **entry.values, project=project, by=run.user)
        policy = run.perform(change, action)
    elif project and policy.project_id != project.pk:
        run.source.reject(
            (*entry.path, "name"),
            f"The policy {name} already exists, and does not belong to {project.slug}. Use another "
            "name, or list a shared policy under the top-level policies.",
        )
        return
    elif entry.values.get("title"):
        run.require_unchanged(entry, f"the policy {name}", {"title": policy.title})
    _apply_versions(run, entry, policy)


def _apply_versions(run: Run, entry: Entry, policy: Policy | None) -> None:
    """Without a policy, the documents are only validated."""
    stored = {version.number: version for version in policy.versions.all()} if policy else {}
    for version in sorted(entry.get_children("versions"), key=lambda version: version["version"]):
        current = stored.get(version["version"])
        if current and current.state == PolicyVersion.State.PUBLISHED:
            if current.document != restore(version["document"], current.document):
                run.source.reject(
                    (*version.path, "document"),
                    f"{current} is published and cannot be changed. Restore it, and add the new "
                    f"document as version {_get_next_number(stored)}.",
                )
        elif _validate_document(run, version) and policy:
            _add_version(run, entry, version, policy, stored)
    if policy:
        _warn_about_names(run, entry, policy, stored)


def apply_activation(run: Run, state: ProjectState, environment: Environment, entry: Entry) -> None:
    """Activate the policy version that an environment names."""
    active = state.policies.get(environment.pk)
    before = describe_activation(active) if active else {}
    if active and before == entry.values:
        _warn_unmatched_gates(run, state, active, entry)
        return
    declared = _list_declared_policies(run)
    policy = Policy.objects.visible_to(run.user).filter(name=entry["name"]).first()
    if policy is None:
        message = f"No policy is named {entry['name']!r}. Add it under policies."
        run.reject_reference((*entry.path, "name"), message, declared, "name", entry["name"])
        return
    version = policy.versions.filter(number=entry["version"]).first()
    if version is None:
        versions = [
            version
            for other in declared
            if other.values.get("name") == policy.name
            for version in other.children.get("versions", ())
        ]
        message = f"The policy {policy.name} has no version {entry['version']}."
        run.reject_reference(
            (*entry.path, "version"), message, versions, "version", entry["version"]
        )
        return
    _warn_unmatched_gates(run, state, version, entry)
    name = f"{state.project.slug}/{environment.name}"
    change = Change(
        "update" if active else "create",
        "policy activation",
        name,
        entry.path,
        before,
        entry.values,
    )
    run.perform(change, partial(activate_policy, environment, version, by=run.user))
    for message in get_policy_warnings(environment, version):
        run.warn(entry.path, message)


def _list_declared_policies(run: Run) -> list[Entry]:
    """Return the file's shared policies, and those of its projects."""
    declared = list(run.root.children.get("policies", ()))
    for project in run.root.children.get("projects", ()):
        declared += project.children.get("policies", ())
    return declared


def _warn_about_names(
    run: Run, entry: Entry, policy: Policy, stored: dict[int, PolicyVersion]
) -> None:
    """Check the file's newest version. The older ones cannot be corrected."""
    versions = entry.get_children("versions")
    newest = max(versions, key=lambda version: version["version"], default=None)
    if newest is None or newest["version"] not in stored:
        return
    builds = RecentBuilds.for_policy(policy, run.user)
    for check in check_names(stored[newest["version"]].document, builds).rows:
        if check.problem:
            run.warn(_locate(newest, check.term.path), check.warning)


def _locate(version: Entry, json_path: str) -> Path:
    """Return the place in the file of a path in the version's document."""
    keys = re.findall(r"\[(\d+)\]|\.([^.\[]+)", json_path)
    return (*version.path, "document", *(key or int(index) for index, key in keys))


def _warn_unmatched_gates(
    run: Run, state: ProjectState, version: PolicyVersion, entry: Entry
) -> None:
    policy = Document.from_document(version.document)
    for message in describe_unmatched_gates(policy, state.project, state.artifacts.values()):
        run.warn(entry.path, message)


def _get_next_number(stored: dict[int, PolicyVersion]) -> int:
    published = (
        row.number for row in stored.values() if row.state == PolicyVersion.State.PUBLISHED
    )
    return max(published, default=0) + 1


def _validate_document(run: Run, version: Entry) -> bool:
    errors = find_policy_problems(version["document"])
    for error in errors:
        path = _locate(version, error.path)
        run.source.errors.append(run.source.build_message(path, error.sentence))
    return not errors


def _add_version(
    run: Run, entry: Entry, version: Entry, policy: Policy, stored: dict[int, PolicyVersion]
) -> None:
    number, expected = version["version"], _get_next_number(stored)
    path = (*version.path, "version")
    if number != expected:
        message = (
            f"Versions are numbered consecutively. The next one of {policy.name} is {expected}."
        )
        run.reject_reference(path, message, entry.children["versions"], "version", expected)
        return
    draft = stored.get(number)
    if draft and draft.document != version["document"]:
        run.source.reject(
            path,
            f"{draft} is a draft with a different document. Publish the draft and use the next "
            "number, or copy its document into the file.",
        )
        return
    previous = stored[number - 1].document if number - 1 in stored else {}
    name = f"{policy.name} v{number}"
    change = Change("create", "policy version", name, version.path, previous, version["document"])
    if published := run.perform(change, partial(_publish, policy, version["document"], run.user)):
        stored[number] = published


def _publish(policy: Policy, document: Any, by: User) -> PolicyVersion:
    return publish_policy(save_policy_version(policy, document=document, by=by), by=by)
