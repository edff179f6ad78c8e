"""Roles, teams and clusters. All projects share them, so they are never pruned."""

from functools import partial

from catalog.access.role_permissions import clean_role_permissions
from catalog.actions.add_team_member import add_team_member
from catalog.actions.create_role import create_role, find_replaceable_role
from catalog.actions.create_team import create_team
from catalog.actions.rename_team import rename_team
from catalog.actions.update_role import update_role
from catalog.errors import InvalidInput
from catalog.models import Role, Team, User
from catalog.permissions import is_administrator
from deployments.actions.create_cluster import create_cluster
from deployments.models import Cluster
from deployments.targets.cluster_access import warn_about_access
from integrations.directory.actions.mappings import map_group_to_team
from integrations.sso.models import IdentityProvider
from portal.configuration.credentials import REDACTED, is_redacted
from portal.configuration.run import Change, Run, find_differences
from portal.configuration.schema import Entry
from portal.configuration.state import describe, describe_role

UNKNOWN_USER = "No user is named {!r}. Correct the username, or create the account first."


def apply_role(run: Run, entry: Entry) -> None:
    """Create or update a custom role."""
    slug = entry["slug"]
    role = None if find_replaceable_role(slug) else Role.objects.filter(slug=slug).first()
    if role is None and not run.can_create(entry):
        return
    try:
        if "permissions" in entry.values:
            entry.values["permissions"] = clean_role_permissions(entry["permissions"])
    except InvalidInput as error:
        run.source.reject((*entry.path, "permissions"), error.message)
        return
    if role is None:
        after = entry.pick("title", "description", "permissions")
        change = Change("create", "role", slug, entry.path, after=after)
        run.perform(change, partial(create_role, **entry.values, by=run.user))
        return
    stored = describe_role(role)
    changed = find_differences(stored, entry)
    if set(role.permissions) == set(entry.values.get("permissions", ())):
        changed.pop("permissions", None)
    if changed:
        change = Change("update", "role", slug, entry.path, stored, stored | changed)
        run.perform(change, partial(update_role, role, **changed, by=run.user))


def apply_team(run: Run, entry: Entry) -> None:
    """Create or rename a team, and add its missing members and group mappings."""
    slug = entry["slug"]
    team = Team.objects.filter(slug=slug).first()
    if team and team.retired_at:
        message = (
            f"The team {slug} is retired, and its slug is never reused. Remove it from the file."
        )
        run.source.reject((*entry.path, "slug"), message)
        return
    if team:
        if changed := find_differences({"name": team.name}, entry):
            change = Change("update", "team", slug, entry.path, {"name": team.name}, changed)
            run.perform(change, partial(rename_team, team, **changed, by=run.user))
    elif run.can_create(entry):
        change = Change("create", "team", slug, entry.path, after=entry.pick("name"))
        team = run.perform(change, partial(create_team, slug=slug, name=entry["name"], by=run.user))
    if team and "members" in entry.values:
        _add_members(run, team, entry)
    if team and "groups" in entry.children:
        _add_groups(run, team, entry)


def _add_groups(run: Run, team: Team, entry: Entry) -> None:
    stored = set(team.group_mappings.values_list("provider__slug", "group"))
    listed = {(row["provider"], row["group"]): row.path for row in entry.get_children("groups")}
    for (slug, group), path in listed.items():
        if (slug, group) in stored:
            continue
        if provider := IdentityProvider.objects.filter(slug=slug).first():
            change = Change("create", "group mapping", f"{team.slug}/{slug}/{group}", path)
            run.perform(
                change, partial(map_group_to_team, provider, group=group, team=team, by=run.user)
            )
        else:
            message = f"No identity provider is named {slug!r}. Add it in the settings first."
            run.source.reject((*path, "provider"), message)
    for slug, group in sorted(stored - listed.keys()):
        run.warn(
            (*entry.path, "groups"),
            f"The group {group} of {slug} is not in the file, but stays mapped to the team "
            f"{team.slug}. Remove the mapping under Settings > Groups and SCIM.",
        )


def _add_members(run: Run, team: Team, entry: Entry) -> None:
    slug = team.slug
    only_synced = team.synced_members.filter(is_also_manual=False).values("user")
    members = {member.username: member for member in team.members.exclude(pk__in=only_synced)}
    users = {user.username: user for user in User.objects.filter(username__in=entry["members"])}
    first_index: dict[str, int] = {}
    for index, username in enumerate(entry["members"]):
        path = (*entry.path, "members", index)
        if first_index.setdefault(username, index) != index:
            run.source.reject(path, f"The user {username} is listed twice.")
        elif (person := users.get(username)) is None:
            run.source.reject(path, UNKNOWN_USER.format(username))
        elif not run.skip_deactivated(path, person) and username not in members:
            change = Change("create", "team member", f"{slug}/{username}", path)
            run.perform(change, partial(add_team_member, team, person, by=run.user))
    for username in sorted(members.keys() - set(entry["members"])):
        if members[username].is_active:
            run.warn(
                (*entry.path, "members"),
                f"{username} is not in the file, but stays in the team {slug}, because other "
                "projects may use the team. Remove the member on the team's page.",
            )


def apply_cluster(run: Run, entry: Entry) -> None:
    """Register a cluster."""
    name = entry["name"]
    if "shared_namespaces" in entry.values:
        entry.values["shared_namespaces"] = sorted(set(entry["shared_namespaces"]))
    if cluster := Cluster.objects.filter(name=name).first():
        visible = [
            "server",
            *(["credentials", "shared_namespaces"] if is_administrator(run.user) else []),
        ]
        run.require_unchanged(entry, f"the cluster {name}", describe(cluster, visible))
    elif is_redacted(entry.values):
        if not run.source.has_errors_in(entry.path):  # a rejected credential is redacted too
            run.source.reject(
                entry.path, f"Replace {REDACTED}, or register the cluster in the UI first."
            )
    else:
        after = entry.pick("server", "credentials", "shared_namespaces")
        change = Change("create", "cluster", name, entry.path, after=after)
        cluster = run.perform(change, partial(create_cluster, **entry.values, by=run.user))
        if cluster and cluster.credentials:
            for warning in warn_about_access(cluster):
                run.warn(entry.path, warning)
