"""Read, update and write field ownership in ``metadata.managedFields``."""

from dataclasses import dataclass, field
from typing import Any

from devkit.sandbox_cluster import fieldsets
from devkit.sandbox_cluster.fieldsets import FieldPath
from devkit.sandbox_cluster.store import now

KubernetesObject = dict[str, Any]
APPLY = "Apply"
UPDATE = "Update"


@dataclass(frozen=True, order=True)
class FieldManager:
    """A field manager. Each combination of name, operation and subresource owns its own fields."""

    operation: str
    name: str
    subresource: str = ""

    def describe(self, api_version: str) -> str:
        """Format the manager as conflict messages do."""
        description = f'"{self.name}"'
        if self.subresource:
            description += f' with subresource "{self.subresource}"'
        if self.operation == UPDATE:
            description += f" using {api_version}"
        return description


@dataclass
class ManagedFields:
    """The field managers of one object and the paths that each owns."""

    owned: dict[FieldManager, frozenset[FieldPath]] = field(default_factory=dict)
    times: dict[FieldManager, str] = field(default_factory=dict)

    @classmethod
    def from_object(cls, body: KubernetesObject) -> ManagedFields:
        managers = cls()
        for entry in body["metadata"].get("managedFields") or []:
            if not entry:
                continue
            manager = FieldManager(
                entry["operation"], entry["manager"], entry.get("subresource", "")
            )
            managers.owned[manager] = fieldsets.decode(entry.get("fieldsV1", {}))
            managers.times[manager] = entry.get("time", now())
        return managers

    def set(self, manager: FieldManager, paths: frozenset[FieldPath]) -> None:
        self.owned[manager] = paths
        self.times.setdefault(manager, now())

    def record_write(self, manager: FieldManager) -> None:
        """Record the time of a write, even if only a value changed.

        Losing fields to another manager does not update the time. See ``managedfieldsupdater.go``
        in k8s.io/apimachinery.
        """
        self.times[manager] = now()

    def take_from_others(self, manager: FieldManager, paths: frozenset[FieldPath]) -> None:
        for other, owned in self.owned.items():
            if other != manager and owned & paths:
                self.set(other, owned - paths)

    def remove_paths(self, paths: frozenset[FieldPath]) -> None:
        """Remove fields that no longer exist from all managers."""
        for manager, owned in self.owned.items():
            if owned & paths:
                self.set(manager, owned - paths)

    def is_owned_by_others(self, manager: FieldManager, path: FieldPath) -> bool:
        """Return whether another manager owns ``path`` or any path under it."""
        length = len(path)
        return any(
            any(owned[:length] == path for owned in paths)
            for other, paths in self.owned.items()
            if other != manager
        )

    def write(self, body: KubernetesObject, api_version: str) -> None:
        """Write the entries to the object, with Apply before Update and then by time and name."""
        body["metadata"]["managedFields"] = [
            _build_entry(manager, self.owned[manager], api_version, self.times[manager])
            for manager in sorted(
                self.owned, key=lambda manager: (manager.operation, self.times[manager], manager)
            )
            if self.owned[manager]
        ]


def _build_entry(
    manager: FieldManager, paths: frozenset[FieldPath], api_version: str, time: str
) -> KubernetesObject:
    entry: KubernetesObject = {
        "manager": manager.name,
        "operation": manager.operation,
        "apiVersion": api_version,
        "time": time,
        "fieldsType": "FieldsV1",
        "fieldsV1": fieldsets.encode(paths),
    }
    if manager.subresource:
        entry["subresource"] = manager.subresource
    return entry


def update_ownership(
    before: KubernetesObject | None,
    after: KubernetesObject,
    manager: FieldManager,
    api_version: str,
    *,
    custom: bool,
) -> None:
    """Give ``manager`` the fields that a create, update or patch changed.

    An update takes ownership silently. Only an apply reports conflicts.
    """
    managers = (
        ManagedFields()
        if before is None
        else ManagedFields.from_object(_ownership_source(before, after))
    )
    old = {} if before is None else fieldsets.flatten(before, custom=custom)
    new = fieldsets.flatten(after, custom=custom)
    changed = frozenset(path for path in new if path not in old or old[path] != new[path])
    managers.remove_paths(frozenset(old) - frozenset(new))
    if changed:
        managers.take_from_others(manager, changed)
        managers.set(manager, managers.owned.get(manager, frozenset()) | changed)
        managers.record_write(manager)
    managers.write(after, api_version)


def _ownership_source(before: KubernetesObject, after: KubernetesObject) -> KubernetesObject:
    """Return the object whose managedFields to start from. An update may edit or clear the list."""
    return after if "managedFields" in after["metadata"] else before
