"""The structure of a configuration file. Its fields are those of the REST API."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final

from rest_framework import serializers

from catalog.api.environments import NewEnvironmentSerializer
from catalog.api.members import NewMembershipSerializer
from catalog.api.projects import NewProjectSerializer, ProjectChangesSerializer
from catalog.api.roles import NewRoleSerializer
from catalog.api.strict import StrictCharField, StrictChoiceField, StrictIntegerField
from catalog.api.teams import NewTeamSerializer
from catalog.models import ArtifactKind
from deployments.admission.states import Mode
from deployments.api.clusters import NamedClusterSerializer
from deployments.api.environments import EnvironmentChangesSerializer
from deployments.api.targets import MAX_INT32, NewBindingSerializer, WantedTargetSerializer
from deployments.trains.models import MAX_BAKE_SECONDS, MAX_NAME_LENGTH
from integrations.git_providers.api.views import NewRepositorySerializer
from integrations.monitoring.api import MonitoringRuleSettingsSerializer
from models_registry.api.registries import NewRegistrySerializer
from portal.configuration.credentials import is_secret_name
from portal.configuration.source import NO_BREAK_SPACE_HINT, Path, Source
from releases.api.policies import NewPolicySerializer
from releases.api.registries import NewOciRegistrySerializer
from releases.models.model_subscription import MAX_PAUSE_SECONDS
from releases.policy.document.problems import suggest_similar_name

SCHEMA: Final = "gatehouse.config/v1"

Field = serializers.Field[Any, Any, Any, Any]


@dataclass(frozen=True)
class Section:
    """A kind of mapping in the file.

    Attributes:
        fields: its values.
        identity: the fields that no two entries of a list may share, if any.
        lists: its keys that hold a list of entries.
        mappings: its keys that hold one entry.
        is_partial: whether an entry for an existing object needs only its identity.
    """

    fields: Mapping[str, Field]
    identity: tuple[str, ...] = ()
    lists: Mapping[str, Section] = field(default_factory=dict)
    mappings: Mapping[str, Section] = field(default_factory=dict)
    is_partial: bool = False


@dataclass
class Entry:
    """The valid part of a mapping. An omitted key is absent from ``values`` and ``children``."""

    path: Path
    values: dict[str, Any] = field(default_factory=dict)
    children: dict[str, list[Entry]] = field(default_factory=dict)
    is_usable: bool = True
    """False if a required value is missing or invalid."""
    omitted: list[str] = field(default_factory=list)
    """The absent keys that are required if the object is new."""

    def __getitem__(self, key: str) -> Any:
        return self.values[key]

    def get_children(self, key: str) -> list[Entry]:
        """Return the usable entries under the key."""
        return [child for child in self.children.get(key, ()) if child.is_usable]

    def pick(self, *keys: str) -> dict[str, Any]:
        """Return those of the values that the file sets."""
        return {key: self.values[key] for key in keys if key in self.values}

    @property
    def content(self) -> tuple[Any, ...]:
        """What the entry says, regardless of where it is."""
        children = {key: [row.content for row in rows] for key, rows in self.children.items()}
        return self.values, children


def read_entries(source: Source) -> Entry:
    """Validate the documents and merge them into one entry. Errors are recorded in ``source``.

    A document may repeat an entry of an earlier one exactly, as the exports of two projects do.
    """
    section, merged = _get_root_section(), Entry(())
    seen: set[tuple[str, str]] = set()
    for index, document in enumerate(source.documents):
        if document is not None:
            for key, entries in _read_entry(source, section, document, (index,)).children.items():
                contents = [(key, repr(entry.content)) for entry in entries]
                merged.children.setdefault(key, []).extend(
                    entry
                    for entry, content in zip(entries, contents, strict=True)
                    if content not in seen
                )
                seen.update(contents)
    for key, entries in merged.children.items():
        _reject_duplicates(source, section.lists[key], entries)
    return merged


def _names(**options: Any) -> Field:
    return serializers.ListField(child=StrictCharField(max_length=150), required=False, **options)


@cache
def _get_root_section() -> Section:
    stage = Section(
        {
            "environments": serializers.ListField(child=StrictCharField(max_length=127)),
            "bake_seconds": StrictIntegerField(
                min_value=0, max_value=MAX_BAKE_SECONDS, required=False
            ),
        }
    )
    team = {**NewTeamSerializer().fields, "members": _names()}
    group = {"provider": StrictCharField(max_length=50), "group": StrictCharField(max_length=255)}
    return Section(
        {"schema": StrictChoiceField([SCHEMA], required=False)},
        lists={
            "roles": Section(dict(NewRoleSerializer().fields), ("slug",), is_partial=True),
            "teams": Section(
                team, ("slug",), {"groups": Section(group, ("provider", "group"))}, is_partial=True
            ),
            "clusters": Section(dict(NamedClusterSerializer().fields), ("name",)),
            "policies": _build_policy_section(),
            "projects": _build_project_section(),
            "train_templates": Section(
                {"name": StrictCharField(max_length=MAX_NAME_LENGTH)}, lists={"stages": stage}
            ),
        },
    )


def _build_policy_section() -> Section:
    version = Section(
        {"version": StrictIntegerField(max_value=MAX_INT32), "document": serializers.DictField()},
        ("version",),
    )
    return Section(dict(NewPolicySerializer().fields), ("name",), {"versions": version})


def _build_project_section() -> Section:
    artifact: dict[str, Field] = {
        "name": StrictCharField(max_length=200),
        "kind": StrictChoiceField(ArtifactKind.choices),
    }
    account = {
        "username": StrictCharField(max_length=63),
        "description": StrictCharField(max_length=300, required=False, allow_blank=True),
    }
    secret: dict[str, Field] = {
        "name": StrictCharField(max_length=100),
        "hosts": serializers.ListField(child=StrictCharField(max_length=253), required=False),
    }
    automatic_request: dict[str, Field] = {
        "artifact": StrictCharField(max_length=500),
        "pause_seconds": StrictIntegerField(
            min_value=1, max_value=MAX_PAUSE_SECONDS, required=False
        ),
    }
    member = {
        **NewMembershipSerializer().fields,
        "environments": _names(
            allow_empty=False,
            error_messages={"empty": "List at least one environment, or omit the key for all."},
        ),
    }
    return Section(
        {
            **NewProjectSerializer().fields,
            "source_paths": ProjectChangesSerializer().fields["source_paths"],
        },
        ("slug",),
        {
            "artifacts": Section(artifact, ("name",), is_partial=True),
            "service_accounts": Section(account, ("username",)),
            "secrets": Section(secret, ("name",)),
            "repositories": Section(dict(NewRepositorySerializer().fields), ("address",)),
            "oci_registries": Section(dict(NewOciRegistrySerializer().fields), ("url",)),
            "model_registries": Section(
                dict(NewRegistrySerializer().fields), ("name",), is_partial=True
            ),
            "automatic_requests": Section(automatic_request, ("artifact",)),
            "policies": _build_policy_section(),
            "environments": _build_environment_section(),
            "members": Section(member, ("user", "team", "role")),
        },
        is_partial=True,
    )


def _build_environment_section() -> Section:
    fields = {**EnvironmentChangesSerializer().fields, **NewEnvironmentSerializer().fields}
    del fields["position"]  # the order of the list
    fields["enforcement"] = StrictChoiceField(Mode.choices, required=False)
    binding = Section(dict(NewBindingSerializer().fields), ("workload", "container", "env_var"))
    # The API's cluster field looks the name up, but the file may be about to create the cluster.
    target = {
        **WantedTargetSerializer().fields,
        "cluster": StrictCharField(max_length=63, required=False),
        "reconciler_cluster": StrictCharField(max_length=63, required=False),
    }
    policy: dict[str, Field] = {
        "name": StrictCharField(max_length=63),
        "version": StrictIntegerField(max_value=MAX_INT32),
    }
    return Section(
        fields,
        ("name",),
        lists={
            "monitoring_rules": Section(dict(MonitoringRuleSettingsSerializer().fields), ("name",))
        },
        mappings={
            "policy": Section(policy),
            "target": Section(target, lists={"bindings": binding}),
        },
        is_partial=True,
    )


def _read_entry(source: Source, section: Section, data: Any, path: Path) -> Entry:
    entry = Entry(path)
    known = [*section.fields, *section.mappings, *section.lists]
    if not isinstance(data, dict):
        source.reject(path, f"Expected a mapping with the keys {', '.join(known)}.{_hint(data)}")
        entry.is_usable = False
        return entry
    for key, value in data.items():
        if key in known:
            _read_key(source, section, entry, key, value)
        else:
            source.reject((*path, key), _describe_unknown_key(key[:80], known))
    for key, definition in section.fields.items():
        if not definition.required or key in entry.values:
            continue
        if section.is_partial and key not in data and key not in section.identity:
            entry.omitted.append(key)
        else:
            source.reject((*path, key), f"The key {key} is required.")
            entry.is_usable = False
    return entry


def _read_key(source: Source, section: Section, entry: Entry, key: str, value: Any) -> None:
    path = (*entry.path, key)
    if key in section.mappings:
        entry.children[key] = [_read_entry(source, section.mappings[key], value, path)]
    elif key in section.lists:
        entry.children[key] = _read_list(source, section.lists[key], value, path)
    else:
        try:
            entry.values[key] = _read_field(source, section.fields[key], value, path)
        except serializers.ValidationError as error:
            for error_path, message in _flatten(error.detail, path):
                source.reject(error_path, message + _hint(value))


def _hint(value: Any) -> str:
    return f" The text {NO_BREAK_SPACE_HINT}" if isinstance(value, str) and "\xa0" in value else ""


def _describe_unknown_key(key: str, known: list[str]) -> str:
    if is_secret_name(key):
        return (
            f"Unknown key {key!r}. Credentials do not belong in this file. Refer to a secret by "
            "the name of its mounted file."
        )
    return f"Unknown key {key!r}; {suggest_similar_name(key, known)}{_hint(key)}"


def _read_list(source: Source, section: Section, data: Any, path: Path) -> list[Entry]:
    if not isinstance(data, list):
        message = "Expected a list. Start each entry with '- ', or write [] for none."
        source.reject(path, message + _hint(data))
        return []
    entries = [_read_entry(source, section, item, (*path, i)) for i, item in enumerate(data)]
    _reject_duplicates(source, section, entries)
    return entries


def _read_field(source: Source, definition: Field, value: Any, path: Path) -> Any:
    if value is None and not definition.allow_null:
        raise serializers.ValidationError("The value is missing. Enter one, or remove the key.")
    if isinstance(definition, StrictIntegerField) and isinstance(value, str):
        raise serializers.ValidationError("Expected an integer, without quotes or leading zeros.")
    if isinstance(definition, serializers.FloatField) and isinstance(value, str):
        raise serializers.ValidationError(
            "Expected a number such as 0.75, without quotes or a unit."
        )
    if isinstance(definition, serializers.CharField | serializers.ChoiceField):
        if isinstance(value, dict | list):
            raise serializers.ValidationError("Expected text, but got a list or mapping.")
        value = source.spellings.get(path, value)
    elif isinstance(getattr(definition, "child", None), StrictCharField) and isinstance(
        value, list
    ):
        value = [source.spellings.get((*path, index), item) for index, item in enumerate(value)]
    return definition.run_validation(value)


def _flatten(detail: Any, path: Path) -> Iterator[tuple[Path, str]]:
    if isinstance(detail, dict):
        for key, child in detail.items():
            yield from _flatten(child, (*path, key))
    else:
        yield path, " ".join(map(str, detail))


def _reject_duplicates(source: Source, section: Section, entries: list[Entry]) -> None:
    first_by_identity: dict[tuple[Any, ...], Entry] = {}
    for entry in entries:
        identity = tuple(entry.values.get(key) or None for key in section.identity)
        if not (identity and entry.is_usable):
            continue
        first = first_by_identity.setdefault(identity, entry)
        if first is not entry:
            label = ", ".join(
                f"{key} {value}" for key, value in entry.pick(*section.identity).items()
            )
            file, line = source.locate(first.path)
            source.reject(entry.path, f"Duplicate entry ({label}). The first is at {file}:{line}.")
            entry.is_usable = False
