"""Reference tables for roles, evidence kinds and the CLI, and the example pipelines."""

import argparse
from collections import defaultdict
from importlib.resources import files
from typing import Final

from catalog.models import Environment, Project, User
from catalog.permissions import ENVIRONMENT_PERMISSIONS, GlobalPermission, Permission
from catalog.roles import BUILT_IN_ROLES, get_granting_codenames
from devkit.docs.markdown import format_table
from integrations.ci_identity import pipelines
from integrations.cli.gatehouse import COMMANDS, build_common_parser
from report_formats.discovery import get_uploadable_kinds

type _Argument = tuple[str, str, str]
_ARGUMENT_COLUMNS: Final = ("Argument", "Required", "Description")


def render_roles() -> str:
    rows = ((role.title, f"`{role.slug}`", role.description) for role in BUILT_IN_ROLES)
    return format_table(("Role", "Slug", "Description"), rows)


def render_permissions() -> str:
    """Return each project permission with the built-in roles that have it."""
    labels = _permission_labels()
    rows = (
        (
            f"`{permission.codename}`",
            labels[permission.codename],
            "Environment" if permission in ENVIRONMENT_PERMISSIONS else "Project",
            ", ".join(
                role.title
                for role in BUILT_IN_ROLES
                if set(get_granting_codenames(permission.codename)) & set(role.permissions)
            ),
        )
        for permission in Permission
    )
    return format_table(("Permission", "Description", "Scope", "Built-in roles"), rows)


def render_global_permissions() -> str:
    """Return the permissions that apply across projects."""
    labels = _permission_labels()
    codenames = (permission.partition(".")[2] for permission in GlobalPermission)
    rows = ((f"`{codename}`", labels[codename]) for codename in codenames)
    return format_table(("Permission", "Description"), rows)


def _permission_labels() -> dict[str, str]:
    labels = {"add_project": "Create projects", "view_project": "View the project"}  # Django's own
    for model in (Project, Environment, User):
        labels |= {codename: str(label) for codename, label in model._meta.permissions}
    return labels


def render_evidence_kinds() -> str:
    """Return the built-in evidence kinds with their formats."""
    rows = ((f"`{kind.kind}`", kind.hint) for kind in get_uploadable_kinds())
    return format_table(("Kind", "Formats"), sorted(rows))


def render_pipeline(filename: str, language: str) -> str:
    """Return an example pipeline, as the service account page shows it."""
    return f"```{language}\n{(files(pipelines) / filename).read_text(encoding='utf-8')}```"


def render_cli() -> str:
    """Return the global options, then one section per command."""
    first_commands: dict[_Argument, str] = {}
    parts = [
        "## Global options",
        "Put these options after the name of any command.",
        format_table(_ARGUMENT_COLUMNS, _list_arguments(build_common_parser())),
    ]
    for name, (action, add_arguments) in COMMANDS.items():
        parts += [f"## `gatehouse {name}`", (action.__doc__ or "").partition("\n")[0]]
        if add_arguments:
            parser = argparse.ArgumentParser(add_help=False)
            add_arguments(parser)
            parts += _format_command(name, _list_arguments(parser), first_commands)
    return "\n\n".join(parts)


def _format_command(
    name: str, arguments: list[_Argument], first_commands: dict[_Argument, str]
) -> list[str]:
    """Return a table of the command's own arguments, and links to the options that it shares.

    ``first_commands`` has the command that describes each option, and gets this one's new options.
    """
    rows = []
    shared = defaultdict(list)
    for argument in arguments:
        usage, required, _ = argument
        if required or not usage.startswith("`--"):
            rows.append(argument)
        elif argument in first_commands:
            shared[first_commands[argument]].append(usage.split()[0].rstrip("`") + "`")
        else:
            first_commands[argument] = name
            rows.append(argument)
    parts = [format_table(_ARGUMENT_COLUMNS, rows)] if rows else []
    for command, options in shared.items():
        link = f"[`{command}`](#gatehouse-{command.replace(' ', '-')})"
        parts.append(f"Options as for {link}: {', '.join(options)}.")
    return parts


def _list_arguments(parser: argparse.ArgumentParser) -> list[_Argument]:
    rows = []
    for action in parser._actions:  # noqa: SLF001 -- argparse has no public way to list arguments
        value = "|".join(action.choices or ()) or str(action.metavar or action.dest.upper())
        usage = [*action.option_strings, *([] if action.nargs == 0 else [value])]
        rows.append((f"`{' '.join(usage)}`", "yes" if action.required else "", action.help or ""))
    return rows
