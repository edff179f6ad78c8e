"""Sync a registry by comparing it with the database. Webhooks only make this happen sooner.

No transaction is open during network calls. Actions write the results page by page, so a sync that
follows a crash only rereads the imported data.

MLflow paginates by offset. Rows added during a listing appear twice or later, but a deleted row
makes the next page skip one. Page boundaries are therefore rechecked model by model, and nothing is
marked deleted until a lookup by name confirms it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from typing import Final

from django.utils import timezone

from catalog.models import User
from models_registry.actions.import_models import (
    import_registered_models,
    rename_model,
    swap_model_names,
)
from models_registry.actions.import_versions import import_versions
from models_registry.actions.lease import report_sync_progress
from models_registry.actions.record_deletions import (
    mark_model_deleted,
    mark_versions_deleted,
    recheck_deletions,
)
from models_registry.actions.update_versions import update_versions
from models_registry.clients.base import (
    ModelRegistry,
    RegistryObjectNotVisible,
    RemoteModel,
    RemoteVersion,
    VersionPage,
)
from models_registry.clients.naming import matches_patterns
from models_registry.clients.per_model import ModelVersions
from models_registry.models import ModelVersion, RegisteredModel, Registry, SyncPhase

BATCH_SIZE: Final = 200
"""New versions per transaction, and runs per request."""

MAX_LISTED_NAMES: Final = 5
"""Maximum number of model names in the summary."""

PROGRESS_INTERVAL: Final = 50
"""Individual lookups between lease renewals."""

VersionKey = tuple[str, int]
ProgressCallback = Callable[[SyncPhase, int, int], None]
"""Receives the phase, the completed count and the total (0 if unknown)."""


def ignore_progress(_phase: SyncPhase, _done: int, _total: int) -> None:
    """Discard progress updates."""


@dataclass
class RegistryReconciler:
    """One sync of a registry, run by the worker that holds its lease.

    Attributes:
        between: Called between pages and batches, when no fetched data is pending. Processes hints.
        tell: Receives progress updates.
    """

    registry: Registry
    client: ModelRegistry
    holder: str
    by: User
    between: Callable[[], None] = lambda: None
    tell: ProgressCallback = ignore_progress
    started_at: datetime = field(default_factory=timezone.now)
    names: list[str] = field(default_factory=list)
    """All model names in MLflow's order, including those of other projects."""
    seen: set[VersionKey] = field(default_factory=set)
    taken_in: int = 0
    changed: int = 0
    gone: int = 0
    hidden: dict[str, str] = field(default_factory=dict)
    """Imported objects that MLflow hides without confirming deletion, with its error messages."""
    pages: list[str] = field(default_factory=list)

    def sync_all(self, *, pages_before: Sequence[str] = (), about: int = 0) -> None:
        """Sync the whole registry.

        Args:
            pages_before: Response digests from the last sync. Unchanged pages are skipped.
            about: The expected number of versions.

        Raises:
            RegistryUnavailable, RegistryRejected: A call to the registry failed.
            LeaseLost: Another worker took over.
        """
        self._report_progress(SyncPhase.MODELS)
        for page in self.client.model_pages():
            self.names += [remote.name for remote in page]
            self._compare_models(page)
            self._report_progress(SyncPhase.MODELS, len(self.names))
        self._report_progress(SyncPhase.VERSIONS)
        self._sync_versions(pages_before, about)
        self._detect_deleted_models()
        if self.pages != list(pages_before):
            self._detect_deleted_versions()
        recheck_deletions(self.registry, holder=self.holder, by=self.by)

    def sync_model(self, name: str) -> None:
        if not matches_patterns(name, self.registry.model_patterns):
            return
        remote_model = self._fetch_model(name)
        if remote_model is not None:
            self._compare_models([remote_model])
            versions = self.client.versions_of(name)
            self.seen |= {(version.model, version.number) for version in versions}
            self._compare_versions(versions)
        self._detect_deleted_models(name)
        if remote_model is not None:
            self._detect_deleted_versions(name)

    @property
    def sentence(self) -> str:
        """A user-facing summary of the sync."""
        done = [
            f"{count} {label}"
            for count, label in (
                (self.taken_in, "new versions"),
                (self.changed, "changed"),
                (self.gone, "deleted"),
            )
            if count
        ]
        return f"Sync complete: {', '.join(done) or 'nothing new'}.{self.hidden_summary}"

    @property
    def hidden_summary(self) -> str:
        if not self.hidden:
            return ""
        names = sorted(self.hidden)
        listed_names = [
            *names[:MAX_LISTED_NAMES],
            *([f"{len(names) - MAX_LISTED_NAMES} more"] if len(names) > MAX_LISTED_NAMES else []),
        ]
        return (
            f" The registry's account can no longer see {', '.join(listed_names)} (deleted, or "
            f"access was removed). {self.hidden[names[0]]}"
        )

    def _report_progress(self, phase: SyncPhase, done: int = 0, total: int = 0) -> None:
        report_sync_progress(self.registry, phase, done=done, total=total, holder=self.holder)
        self.tell(phase, done, total)

    def _fetch_model(self, name: str) -> RemoteModel | None:
        """Return a model if it is visible. MLflow does not confirm deletions to restricted accounts."""
        try:
            return self.client.model(name)
        except RegistryObjectNotVisible:
            return None

    # ── models ──────────────────────────────────────────────────────────────────────────────────

    def _compare_models(self, page: Iterable[RemoteModel]) -> None:
        matching = [
            remote for remote in page if matches_patterns(remote.name, self.registry.model_patterns)
        ]
        known = {row.name: row for row in self._get_imported_models()}
        different = [
            remote
            for remote in matching
            if remote.name not in known or known[remote.name].fingerprint != remote.fingerprint
        ]
        # Process new names first, because another model may reuse a renamed model's old name.
        for remote in sorted(different, key=lambda remote: remote.name in known):
            self._detect_rename(remote, known)
        if different:
            import_registered_models(
                self.registry, different, read_since=self.started_at, holder=self.holder, by=self.by
            )

    def _detect_rename(self, remote_model: RemoteModel, known: dict[str, RegisteredModel]) -> None:
        """Detect a rename, or a swap of two names, by matching creation times.

        If more than two models rotate their names, one of them is treated as new.

        Args:
            known: The imported models by name. Updated in place.
        """
        name_holder = known.get(remote_model.name)
        if remote_model.created_at is None or (
            name_holder and name_holder.created_in_mlflow_at == remote_model.created_at
        ):
            return
        for row in [
            remote
            for remote in known.values()
            if remote.created_in_mlflow_at == remote_model.created_at
        ]:
            if self._is_renamed(row, remote_model, instead_of=name_holder):
                del known[row.name]
                row.registry = self.registry
                if name_holder is None:
                    rename_model(row, remote_model, holder=self.holder, by=self.by)
                else:
                    name_holder.registry = self.registry
                    swap_model_names(row, name_holder, holder=self.holder, by=self.by)
                    known[name_holder.name] = name_holder
                known[row.name] = row
                return

    def _is_renamed(
        self, row: RegisteredModel, remote_model: RemoteModel, *, instead_of: RegisteredModel | None
    ) -> bool:
        """Confirm a rename by checking which model, if any, now has the old name."""
        now = self._fetch_model(row.name)
        if instead_of is not None:
            return now is not None and now.created_at == instead_of.created_in_mlflow_at
        return now is None or now.created_at != remote_model.created_at

    def _get_imported_models(self) -> list[RegisteredModel]:
        return list(RegisteredModel.objects.filter(registry=self.registry, gone_at=None))

    # ── versions ────────────────────────────────────────────────────────────────────────────────

    def _sync_versions(self, pages_before: Sequence[str], about: int) -> None:
        last: VersionKey | None = None
        was_known = True
        for number, page in enumerate(self.client.version_pages(about)):
            self.pages.append(page.digest)
            self.seen |= set(page.keys)
            is_known = page.digest in pages_before[number : number + 1]
            if not is_known:
                self._compare_versions(page.versions)
            # No rows can have shifted between two unchanged pages, or pages of whole models.
            if not (is_known and was_known) and not isinstance(page, ModelVersions):
                self._check_page_boundary(last, page)
            last, was_known = page.keys[-1] if page.keys else last, is_known
            self._report_progress(SyncPhase.VERSIONS, len(self.seen))
            self.between()

    def _check_page_boundary(self, last: VersionKey | None, page: VersionPage) -> None:
        """Fetch any versions skipped between the end of one page and the start of the next."""
        if last is None or not page.keys or page.keys[0] == (last[0], last[1] + 1):
            return
        first_name, first_number = page.keys[0]
        for name in self._names_between(last[0], first_name):
            if name == first_name != last[0] and first_number == 1:
                continue  # no earlier version exists
            unseen = [
                remote
                for remote in self.client.versions_of(name)
                if (remote.model, remote.number) not in self.seen
                and (name != first_name or remote.number < first_number)
            ]
            self.seen |= {(remote.model, remote.number) for remote in unseen}
            self._compare_versions(unseen)

    def _names_between(self, first: str, last: str) -> list[str]:
        if first in self.names and last in self.names:
            begin, end = self.names.index(first), self.names.index(last)
            if begin <= end:
                return self.names[begin : end + 1]
        return list(dict.fromkeys([first, last]))

    def _compare_versions(self, versions: Sequence[RemoteVersion]) -> None:
        pattern = self.registry.model_patterns
        matches = {
            name: matches_patterns(name, pattern)
            for name in {version.model for version in versions}
        }
        matching = [version for version in versions if matches[version.model]]
        self._import_missed_models({remote.model for remote in matching})
        known = self._fingerprints({remote.model for remote in matching})
        changed = [
            remote
            for remote in matching
            if known.get((remote.model, remote.number), remote.fingerprint) != remote.fingerprint
        ]
        if changed:
            self.changed += len(changed)
            update_versions(self.registry, changed, holder=self.holder, by=self.by)
        self._import_versions(
            [remote for remote in matching if (remote.model, remote.number) not in known]
        )

    def _import_versions(self, new: Sequence[RemoteVersion]) -> None:
        for start in range(0, len(new), BATCH_SIZE):
            self._report_progress(SyncPhase.RUNS, start, len(new))
            batch = new[start : start + BATCH_SIZE]
            runs = self.client.runs([remote.run_id for remote in batch if remote.run_id])
            self.taken_in += import_versions(
                self.registry, batch, runs, holder=self.holder, by=self.by
            )
            self.between()

    def _import_missed_models(self, names: set[str]) -> None:
        """Import models that the model listing skipped or that were registered after it."""
        missed = names - {row.name for row in self._get_imported_models()}
        remote_models = [
            remote_model
            for name in sorted(missed)
            if (remote_model := self._fetch_model(name)) is not None
        ]
        if remote_models:
            self._compare_models(remote_models)

    def _fingerprints(self, names: set[str]) -> dict[VersionKey, str]:
        """Return the stored fingerprints of the models' versions. Deleted versions have an empty one."""
        rows = ModelVersion.objects.filter(
            model__registry=self.registry, model__gone_at=None, model__name__in=names
        ).values_list("model__name", "number", "fingerprint", "gone_at")
        return {
            (name, number): "" if gone else fingerprint for name, number, fingerprint, gone in rows
        }

    # ── deletions ───────────────────────────────────────────────────────────────────────────────

    def _detect_deleted_models(self, only: str | None = None) -> None:
        remote_names = set(self.names)
        missing = [
            row
            for row in self._get_imported_models()
            if (row.name == only if only else row.name not in remote_names)
            and matches_patterns(row.name, self.registry.model_patterns)
        ]
        for row in self._iter_with_progress(missing, len(missing)):
            if self._is_deleted(row.name, partial(self.client.model, row.name)):
                row.registry = self.registry
                mark_model_deleted(row, holder=self.holder, by=self.by)
                self.gone += 1

    def _detect_deleted_versions(self, only: str | None = None) -> None:
        self._report_progress(SyncPhase.ABSENCES)
        numbers = self._get_version_numbers(only)
        rows = [
            row
            for row in self._get_imported_models()
            if (not only or row.name == only)
            and row.name not in self.hidden
            and matches_patterns(row.name, self.registry.model_patterns)
        ]
        missing = {
            row: missing_numbers
            for row in rows
            if (
                missing_numbers := [
                    n for n in numbers.get(row.pk, ()) if (row.name, n) not in self.seen
                ]
            )
        }
        total, before = sum(map(len, missing.values())), 0
        for row, missing_numbers in missing.items():
            candidates = self._iter_with_progress(missing_numbers, total, before)
            absent = [
                number
                for number in candidates
                if self._is_deleted(
                    f"{row.name} {number}", partial(self.client.version, row.name, number)
                )
            ]
            before += len(missing_numbers)
            if absent:
                row.registry = self.registry
                mark_versions_deleted(row, absent, holder=self.holder, by=self.by)
                self.gone += len(absent)

    def _is_deleted(self, label: str, fetch: Callable[[], object]) -> bool:
        """Confirm a deletion by lookup. Hidden objects are kept and listed in the summary."""
        try:
            return fetch() is None
        except RegistryObjectNotVisible as error:
            self.hidden[label] = error.sentence
            return False

    def _iter_with_progress[T](
        self, items: Iterable[T], total: int, before: int = 0
    ) -> Iterator[T]:
        """Yield the items, periodically reporting progress to renew the lease."""
        for count, item in enumerate(items, start=before + 1):
            yield item
            if count % PROGRESS_INTERVAL == 0:
                self._report_progress(SyncPhase.ABSENCES, count, total)

    def _get_version_numbers(self, only: str | None) -> dict[int, list[int]]:
        """Return the numbers of imported, undeleted versions by model ID."""
        rows = ModelVersion.objects.filter(
            model__registry=self.registry, model__gone_at=None, gone_at=None
        )
        if only:
            rows = rows.filter(model__name=only)
        numbers: dict[int, list[int]] = {}
        for model_id, number in rows.order_by("number").values_list("model_id", "number"):
            numbers.setdefault(model_id, []).append(number)
        return numbers
