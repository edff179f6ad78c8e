"""Find the privileges that an account lacks in Unity Catalog, by trying what needs them.

Grants can come from nested groups or from ownership, so they are not read. The write privileges are
tried by deleting an alias and a tag that do not exist.
"""

import re
import secrets
from collections.abc import Callable
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from common.text_lists import join_first
from models_registry.clients.base import (
    CredentialsRejected,
    PrivilegeReport,
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RemoteVersion,
    VersionLocation,
)
from models_registry.clients.naming import matches_patterns, split_patterns
from models_registry.clients.registries.mlflow.databricks.authentication import PrivilegeMissing

if TYPE_CHECKING:
    from models_registry.clients.registries.mlflow.databricks.client import UnityCatalogRegistry

MAX_MODELS: Final = 10
_WILDCARD: Final = re.compile(r"[*?\[]")


def check_privileges(client: "UnityCatalogRegistry") -> PrivilegeReport:
    report, listed = PrivilegeReport(), client.list_matching_names()
    tested = listed[:MAX_MODELS]
    for pattern in split_patterns(client.registry.model_patterns):
        if not any(matches_patterns(name, pattern) for name in listed):
            _check_unmatched_pattern(client, pattern, report)
    for name in tested:
        _check_model(client, name, report)
    if len(listed) > len(tested):
        report.remarks.append(f"Only the first {len(tested)} of {len(listed)} models were tested.")
    return PrivilegeReport(list(dict.fromkeys(report.missing)), list(dict.fromkeys(report.remarks)))


def _check_unmatched_pattern(
    client: "UnityCatalogRegistry", pattern: str, report: PrivilegeReport
) -> None:
    """Searches leave out what the account cannot see, so look up the pattern's fixed parts."""
    parts = _WILDCARD.split(pattern)[0].split(".")
    if not _check_parents(client, parts[:-1], report):
        return
    if _WILDCARD.search(pattern) or _can_read_model(client, pattern):
        report.remarks.append(
            f"No model matches {pattern}. Names are lowercase CATALOG.SCHEMA.MODEL, and a model is "
            "hidden without USE CATALOG, USE SCHEMA and EXECUTE."
        )
    else:
        report.missing.append(f"EXECUTE on the model {pattern} is missing.")


def _check_parents(
    client: "UnityCatalogRegistry", parts: list[str], report: PrivilegeReport
) -> bool:
    """Check the catalog and the schema, as far as the parts name them."""
    levels = (("USE CATALOG", "catalog", "catalogs"), ("USE SCHEMA", "schema", "schemas"))
    for depth, (privilege, kind, endpoint) in enumerate(levels[: len(parts)], start=1):
        name = ".".join(parts[:depth])
        try:
            if client.catalog.get(f"{endpoint}/{quote(name, safe='')}", {}) is not None:
                continue
        except RegistryObjectNotVisible:
            pass
        untested = [level[0] for level in levels[depth:]] + ["EXECUTE", "ownership", "APPLY TAG"]
        report.missing.append(
            f"{privilege} on the {kind} {name} is missing, or the {kind} does not exist. Without "
            f"it, {join_first(untested)} cannot be tested."
        )
        return False
    return True


def _can_read_model(client: "UnityCatalogRegistry", name: str) -> bool:
    try:
        client.model(name)
    except RegistryObjectNotVisible:
        return False
    return True


def _check_model(client: "UnityCatalogRegistry", name: str, report: PrivilegeReport) -> None:
    try:
        client.model(name)
        versions = client.search_versions(name)
    except RegistryObjectNotVisible:
        if _check_parents(client, name.split(".")[:2], report):
            report.missing.append(f"EXECUTE on the model {name} is missing.")
        return
    unused_name = f"gatehouse_test_{secrets.token_hex(8)}"
    if _is_denied(lambda: client.delete_alias(name, unused_name)):
        report.missing.append(f"Ownership of the model {name} is missing. Moving aliases needs it.")
    if not versions:
        report.remarks.append(f"{name} has no version with which to test tags, files and metrics.")
        return
    tag = {"name": name, "version": str(versions[-1].number), "key": unused_name}
    if _is_denied(lambda: client.api.delete("model-versions/delete-tag", tag)):
        report.remarks.append(f"APPLY TAG on the model {name} is missing. Status tags need it.")
    _check_version(client, versions[-1], report)


def _check_version(
    client: "UnityCatalogRegistry", version: RemoteVersion, report: PrivilegeReport
) -> None:
    label = f"{version.model} {version.number}"
    if version.run_id and client.tracking.run(version.run_id) is None:
        report.remarks.append(
            f"CAN READ on the experiment of {label} is missing, or its run was deleted or is in "
            "another workspace. Datasets and the trainer come from the run."
        )
    location = VersionLocation(version.model, version.number, "")
    try:
        for file in client.files(location)[:1]:
            next(client.read(location, file.path), None)
    except RegistryError as error:
        report.remarks.append(
            f"Cannot read the files of {label}. File digests need them. {error.sentence}"
        )


def _is_denied(call: Callable[[], None]) -> bool:
    try:
        call()
    except PrivilegeMissing:
        return True
    except CredentialsRejected:
        raise
    except RegistryRejected:  # the alias or tag does not exist
        return False
    return False
