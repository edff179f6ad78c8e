"""The Helm values of change requests.

A request either has a complete set of values, or keeps those that are deployed when it starts. Values
can contain secrets: only their keyed digest may appear in statements, events and messages.
"""

import hmac
import json
import secrets
from collections.abc import Mapping
from copy import deepcopy
from typing import Any, Final

from catalog.errors import InvalidInput
from common.kubernetes_yaml import InvalidYaml, load_documents
from releases.models import ChangeRequest, DigestKey, HelmValues
from releases.state_history.reader import find_last_success

MAX_VALUES_BYTES: Final = 256 * 1024


def get_digest_key(environment_id: int) -> bytes:
    """Return the environment's key for ``keyed_digest``, and create it on first use."""
    key = DigestKey.objects.filter(environment=environment_id).first()
    if key is None:
        key = DigestKey(environment_id=environment_id)
        key.encrypt(secrets.token_hex(32))
        DigestKey.objects.bulk_create([key], ignore_conflicts=True)
        key = DigestKey.objects.get(environment=environment_id)
    return bytes.fromhex(key.content)


def keyed_digest(key: bytes, document: Any) -> str:
    text = json.dumps(document, sort_keys=True, separators=(",", ":"))
    return f"hmac-sha256:{hmac.new(key, text.encode(), 'sha256').hexdigest()}"


def parse_values(values: str | Mapping[str, Any]) -> dict[str, Any]:
    """Validate values, given as a mapping or as the text of a values file.

    Raises:
        InvalidInput: they are not one YAML mapping, or are too large.
    """
    too_large = InvalidInput.for_field(
        "values", f"The values exceed the limit of {MAX_VALUES_BYTES // 1024} KiB."
    )
    text = values if isinstance(values, str) else json.dumps(values, ensure_ascii=False)
    if len(text) > MAX_VALUES_BYTES:
        raise too_large
    try:
        documents = load_documents(text)
    except InvalidYaml as error:
        raise InvalidInput.for_field("values", f"The values are not valid YAML: {error}.") from None
    if not documents:
        raise InvalidInput.for_field(
            "values", "The values file is empty. To remove all deployed values, use {}."
        )
    if len(documents) > 1 or not isinstance(documents[0], dict):
        raise InvalidInput.for_field(
            "values", "The values must be one YAML mapping, as in a Helm values file."
        )
    if len(json.dumps(documents[0], ensure_ascii=False).encode()) > MAX_VALUES_BYTES:
        raise too_large
    return documents[0] if isinstance(values, str) else dict(values)


def store_values(environment_id: int, values: str | Mapping[str, Any]) -> HelmValues:
    """Return the row for these values. The caller holds the environment's lock.

    Raises:
        InvalidInput: see ``parse_values``.
    """
    parsed = parse_values(values)
    digest = keyed_digest(get_digest_key(environment_id), parsed) if parsed else ""
    row = HelmValues.objects.filter(environment=environment_id, digest=digest).first()
    if row is None:
        row = HelmValues(environment_id=environment_id, digest=digest)
        row.encrypt(parsed)
        row.save()
    return row


def find_previous_values(change_request: ChangeRequest) -> HelmValues | None:
    """Return the values that are deployed now or, if the request was deployed, were before it."""
    before = change_request.pk if change_request.deployed_at else None
    state = find_last_success(change_request.environment_id, before=before)
    return state.helm_values if state else None


def changes_values(change_request: ChangeRequest) -> bool:
    """Return whether the request replaces the deployed values with different ones."""
    if change_request.helm_values is None:
        return False
    previous = find_previous_values(change_request)
    return change_request.helm_values.digest != (previous.digest if previous else "")


def effective_values(change_request: ChangeRequest) -> dict[str, Any]:
    """Return the complete values that the request deploys."""
    row = change_request.helm_values or find_previous_values(change_request)
    return deepcopy(row.content) if row else {}
