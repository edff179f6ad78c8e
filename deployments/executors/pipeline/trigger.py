"""The target field that tells Gatehouse how to start the deployment job."""

import re
from collections.abc import Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from common.http.webhook_signing import SECRET_NAME_PATTERN
from common.triggers.credentials import uses_github_app
from common.triggers.kinds import KINDS_WITH_REF, TOOL_NAMES, TriggerKind, find_address_error
from deployments.executors.object_field import ObjectField
from deployments.models import Target
from releases.states import PIPELINE_EXECUTOR

_KINDS: Final = [kind.value for kind in TriggerKind if kind != TriggerKind.AIRFLOW]
_MAX_LENGTHS: Final = {"kind": 20, "address": 500, "ref": 200, "secret": 100}
_KEYS: Final = (*_MAX_LENGTHS, "shared")
_REF: Final = re.compile(r"\w[\w./+@-]*", re.ASCII)


class PipelineTrigger(NamedTuple):
    """A target's trigger.

    Attributes:
        is_shared: whether the pipeline has the jobs of several projects, so that it needs the name of
            this one. Other pipelines would reject that input.
    """

    kind: TriggerKind
    address: str
    ref: str
    secret: SecretRef
    is_shared: bool

    @property
    def tool(self) -> str:
        return TOOL_NAMES[self.kind]

    @property
    def uses_app(self) -> bool:
        return uses_github_app(self.kind, self.secret.name)


def get_trigger(target: Target) -> PipelineTrigger | None:
    """Return the trigger, if any. A webhook only signs with its secret; the other kinds send it."""
    value = target.options.get("trigger")
    if not value or target.executor != PIPELINE_EXECUTOR:
        return None
    kind, address = TriggerKind(value["kind"]), value["address"]
    url = "" if kind == TriggerKind.WEBHOOK else address.rstrip("/")
    secret = SecretRef(
        SecretSource.WEBHOOKS,
        value.get("secret", ""),
        target.environment.project_id,
        url,
        signs_for=address,
    )
    is_shared = value.get("shared", False)
    return PipelineTrigger(kind, url or address, value.get("ref", ""), secret, is_shared)


def summarize_trigger(value: Mapping[str, str]) -> dict[str, str]:
    """Return what approvers see. The path of a webhook may contain a secret."""
    url = urlsplit(value["address"])
    path = "" if value["kind"] == TriggerKind.WEBHOOK else url.path
    return {"kind": value["kind"], "job": f"{url.hostname}{path}", "ref": value.get("ref", "")}


def describe_trigger(summary: Mapping[str, str]) -> str:
    ref = f" on {summary['ref']}" if summary["ref"] else ""
    return f"{TriggerKind(summary['kind']).label} at {summary['job']}{ref}"


class TriggerField(ObjectField):
    """The kind, address, ref and secret of a trigger."""

    def display(self, target: Target) -> str:
        value = self.of(target)
        if not value:
            return ""
        text = describe_trigger(summarize_trigger(value))
        return f"{text}, shared with other projects" if value.get("shared") else text

    def validate(self, value: dict[str, Any]) -> list[str]:
        if unknown := sorted(value.keys() - _KEYS):
            return [f"Unknown key {unknown[0]!r:.80}. Valid keys: {', '.join(_KEYS)}."]
        for key, max_length in _MAX_LENGTHS.items():
            text = value.get(key, "")
            if not (isinstance(text, str) and text.isprintable() and len(text) <= max_length):
                return [f'Set "{key}" to one line of at most {max_length} characters.']
        if not isinstance(value.get("shared", False), bool):
            return ['Set "shared" to true or false.']
        if value.get("kind") not in _KINDS:
            return [f'Set "kind" to one of {", ".join(_KINDS)}.']
        return self._check_settings(TriggerKind(value["kind"]), value)

    def _check_settings(self, kind: TriggerKind, value: Mapping[str, str]) -> list[str]:
        ref, errors = value.get("ref", ""), []
        if error := find_address_error(kind, value.get("address", "").rstrip("/")):
            errors.append(f'Check "address": {error}')
        if kind in KINDS_WITH_REF and not _REF.fullmatch(ref):
            errors.append(
                'Set "ref" to the branch or tag that has the deployment job, such as main.'
            )
        if kind not in KINDS_WITH_REF and ref:
            errors.append('Remove "ref". For this kind, the URL selects the job.')
        secret = value.get("secret", "")
        if not (SECRET_NAME_PATTERN.fullmatch(secret) or uses_github_app(kind, secret)):
            errors.append('Set "secret" to the name of a project secret.')
        return errors


TRIGGER_FIELD: Final = TriggerField(
    name="trigger",
    label="Trigger",
    help=(
        'starts the deployment job, with the keys "kind", "address", "ref" and "secret". '
        "On GitHub, omit the secret to use the GitHub App. "
        "The project's Pipeline page has a form for it."
    ),
)
