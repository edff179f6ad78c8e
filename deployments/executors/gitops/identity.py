"""Identify a repository by the first commits of its branch, which are the same under any address."""

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from catalog.secrets.fingerprints import get_secret_fingerprints
from catalog.secrets.reference import SecretRef
from deployments.executors.destinations import Destination, identify_cluster
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.file_usage import WHOLE_BRANCH, get_usage, get_writes
from deployments.executors.gitops.git import open_clone
from deployments.executors.gitops.remote import get_repository_identity
from deployments.executors.port import TransientError
from deployments.models import Target

PULL_REQUEST_PREFIX: Final = "gatehouse/"
"""The names of the branches that deployments open pull requests from."""


def get_source(target: Target) -> str:
    config = Config.of(target)
    return f"{config.url} {config.branch}"


def get_roots(target: Target) -> list[str]:
    """Return the stored first commits, unless they were read from another address or branch."""
    history = target.repository_history or {}
    return list(history["roots"]) if history.get("source") == get_source(target) else []


def is_unconfirmed(target: Target) -> bool:
    """Return whether the target was saved without knowing if a protected environment uses its branch."""
    history = target.repository_history or {}
    return bool(history.get("unconfirmed")) and history["source"] == get_source(target)


def set_roots(target: Target, roots: list[str], *, unconfirmed: bool = False) -> None:
    """Set the first commits on the target. The caller saves it."""
    history = {"source": get_source(target), "roots": roots, "unconfirmed": unconfirmed}
    target.repository_history = (target.repository_history or {}) | history


def read_roots(target: Target, heartbeat: Callable[[], None]) -> list[str]:
    """Return the first commits, from the repository if they are not stored.

    Raises:
        PermanentError, TransientError: the repository cannot be read.
    """
    if roots := get_roots(target):
        return roots
    heartbeat()
    config = Config.of(target)
    with open_clone(config.get_remote(), heartbeat) as clone:
        return clone.fetch_roots(config.branch)


def limit_time(seconds: float) -> Callable[[], None]:
    """Return a heartbeat that stops Git after the given time."""
    deadline = time.monotonic() + seconds

    def check() -> None:
        if time.monotonic() > deadline:
            raise TransientError(f"The repository's history was not read within {seconds} seconds.")

    return check


def get_branch_destinations(target: Target) -> list[Destination]:
    """Return the files that the target writes and reads, and the branches of its pull requests."""
    config, reads = Config.of(target), get_usage(target).possible_reads
    branch = f"the Git branch {config.branch}"
    written = Destination(
        "",
        f"{branch} (editing {config.path})",
        paths=frozenset(get_writes(config)),
        part=config.format,
    )
    read = Destination(
        "", f"{branch} (files that {config.path} reads)", paths=frozenset(reads), is_read_only=True
    )
    if WHOLE_BRANCH in reads:
        description = f"{branch} (Gatehouse could not narrow down which files {config.path} reads)"
        read = replace(read, description=description)
    destinations = []
    for name, secret in _get_repository_names(target):
        identity = f"git {name} {config.branch}"
        destinations += [replace(row, identity=identity, secret=secret) for row in (written, read)]
        is_base = not config.branch.startswith(PULL_REQUEST_PREFIX)
        if config.forge or not is_base:
            labels = frozenset([("opened by", str(target.environment_id))] if is_base else [])
            pulls = "the branches of pull requests"
            destinations.append(Destination(f"pulls {name}", pulls, secret=secret, labels=labels))
    return destinations


def get_reconciler_destinations(target: Target) -> list[Destination]:
    """Return the reconciler's namespace in its own cluster. A target that writes there can redirect it."""
    if target.reconciler_cluster is None:
        return []
    namespace = Config.of(target).reconciler_namespace
    description = f"the namespace {namespace}, which has a reconciler"
    return [
        Destination(f"namespace {server} {namespace}", description, is_read_only=True)
        for server in identify_cluster(target.reconciler_cluster)
    ]


def find_branch_neighbors(target: Target) -> list[Target]:
    """Return the other targets on the branch, in any project and under any address."""
    rows = Target.objects.filter(executor=target.executor).exclude(
        environment=target.environment_id
    )
    branch = Config.of(target).branch
    others = [
        other
        for other in rows.select_related("environment", "cluster").order_by("pk")
        if Config.of(other).branch == branch
    ]
    names = [_get_repository_names(row) for row in (target, *others)]
    fingerprints = get_secret_fingerprints({ref for row in names for _, ref in row if ref})
    ours, *theirs = (
        {(name, value) for name, ref in row for value in (fingerprints[ref] if ref else [""])}
        for row in names
    )
    return [other for other, identities in zip(others, theirs, strict=True) if identities & ours]


def _get_repository_names(target: Target) -> list[tuple[str, SecretRef | None]]:
    config = Config.of(target)
    address = get_repository_identity(config.url)
    roots = [] if is_unconfirmed(target) else get_roots(target)
    token = config.get_secret_refs()[0]
    # One token for one path means one repository, whatever the host is called.
    with_token = [(address.partition("/")[2], token)] if token.name else []
    return [*((name, None) for name in (address, *roots)), *with_token]
