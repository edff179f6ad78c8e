"""Approvals as signed in-toto statements, bound to the release's digest.

The subject is the release content, and the predicate type is specific to Gatehouse. Each statement
is wrapped in a DSSE envelope signed with the pack key.
"""

import base64
from typing import Any, Final

import orjson

from assurance.packs.signing_key import PackSigningKey
from audit.entries.sealed_entry import SealedEntry
from audit.parts import get_facts_section

STATEMENT_TYPE: Final = "https://in-toto.io/Statement/v1"
PREDICATE_TYPE: Final = "urn:gatehouse:predicate:approval:v1"
PAYLOAD_TYPE: Final = "application/vnd.in-toto+json"
_DECISIONS: Final = {"releases.approved": "approved", "releases.rejected": "rejected"}


def build_approval_attestation(
    sealed: SealedEntry, subject: tuple[str, str], origin: str
) -> dict[str, Any]:
    """Build the in-toto statement for an approval or rejection.

    Args:
        sealed: A ``releases.approved`` or ``releases.rejected`` entry.
        subject: The release's name and content digest (``sha256:…``).
        origin: The log's name.
    """
    body = sealed.body
    data = body.get("data") or {}
    name, digest = subject
    return {
        "_type": STATEMENT_TYPE,
        "subject": [{"name": name, "digest": {"sha256": digest.removeprefix("sha256:")}}],
        "predicateType": PREDICATE_TYPE,
        "predicate": {
            "changeRequest": body["object"]["label"],
            "decision": _DECISIONS[body["type"]],
            "approver": {"id": body["actor"]["id"], "roles": data.get("roles", [])},
            "statementDigest": {
                "sha256": str(data.get("statement_digest", "")).removeprefix("sha256:")
            },
            "signedOn": sealed.entry["at"],
            "log": {
                "origin": origin,
                "event": sealed.uid,
                "index": sealed.index,
                "leafHash": sealed.leaf_hash,
            },
        },
    }


def is_approval_entry(sealed: SealedEntry) -> bool:
    """Return whether the entry is an approval or rejection of a labeled change request."""
    label = get_facts_section(sealed.body, "object").get("label")
    return sealed.body["type"] in _DECISIONS and isinstance(label, str)


def build_dsse_envelope(statement: dict[str, Any], key: PackSigningKey) -> bytes:
    """Return the statement in a DSSE envelope, as one line."""
    payload = orjson.dumps(statement, option=orjson.OPT_SORT_KEYS)
    signed = b"DSSEv1 %d %b %d %b" % (
        len(PAYLOAD_TYPE),
        PAYLOAD_TYPE.encode(),
        len(payload),
        payload,
    )
    document = {
        "payload": base64.b64encode(payload).decode(),
        "payloadType": PAYLOAD_TYPE,
        "signatures": [
            {"keyid": key.fingerprint, "sig": base64.b64encode(key.sign(signed)).decode()}
        ],
    }
    return orjson.dumps(document) + b"\n"
