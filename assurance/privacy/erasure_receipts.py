"""Erasure receipts: signed proof of which personal data was erased.

A receipt is a ZIP that verifies like an evidence pack. It contains a manifest with an OpenSSH
signature, the erasure's log entry with its proof, and the list of commitments whose hash is in that
entry. Any worker can issue the receipt, and exactly one is issued even after a crash.
"""

import io
from pathlib import Path
from typing import Any, Final

import orjson
from django.db import transaction
from django.utils import timezone

from assurance.audit_events import PackEvent
from assurance.packs.erasure import find_packs_mentioning, remove_files_of_removed_packs
from assurance.packs.installation_key import load_and_announce_pack_key
from assurance.packs.models import Pack
from assurance.packs.signing_key import PackSigningKey
from assurance.packs.zip_file import PackZipArchive
from audit.audit_events import PrivacyEvent
from audit.entries.timestamps import format_utc
from audit.models import Event, Tree
from audit.parts import get_facts_section
from audit.privacy.deletion import decompress_listing
from audit.privacy.models import Erasure
from audit.privacy.states import ErasureState, ErasureTransition, next_state
from audit.publishing.location import get_log_root
from audit.publishing.paths import VERIFIER_KEYS_FILE, get_log_path
from audit.recording.log_subject import get_system_actor
from audit.recording.record import record
from audit.status.event_status import EventNotSealed, build_inclusion_proof
from audit.verify import gatehouse_verify

VERSION: Final = "gatehouse.erasure-receipt/v1"

_README: Final = """\
ERASURE RECEIPT
===============

The personal data of the pseudonym {subject} was erased on {at}.
Erasure {number}, event {event}.

receipt.json            requester, confirmer, legal basis, and the erased and retained data
commitments.jsonl       the commitments in the audit log that can no longer be opened
entry.json              the log entry for the erasure, with the SHA-256 of commitments.jsonl
entry.tlog-proof        the proof (c2sp.org/tlog-proof) that the entry is in the log
log.vkey                the log's public keys; compare them with the operator's published keys
MANIFEST.sha256(.sig)   the hashes of these files, signed by the key in allowed_signers

Verify everything with one command:

  python3 gatehouse_verify.py THIS_RECEIPT.zip --log-key log.vkey

Or verify manually:

  sha256sum --check MANIFEST.sha256
  ssh-keygen -Y verify -f allowed_signers -I {origin} -n gatehouse-pack \\
    -s MANIFEST.sha256.sig < MANIFEST.sha256
"""

_RETAINED_DATA: Final = [
    "Audit log entries, hashes and proofs, which contain only the pseudonym and commitments.",
    "The user's change requests, approvals and deployments, under the pseudonym.",
    "Evidence packs that were already downloaded, and backups until they expire.",
    "Text written by other users that may mention the user.",
]


def find_erasures_without_receipt() -> list[int]:
    """Return the IDs of up to 20 completed erasures that have no receipt yet."""
    erased = Erasure.objects.filter(state=ErasureState.ERASED).order_by("pk")
    return list(erased.values_list("pk", flat=True)[:20])


def issue_erasure_receipt(erasure_id: int) -> bool:
    """Remove the packs that mention the user, then issue the receipt. Idempotent.

    Returns:
        Whether the receipt exists. False until a published checkpoint covers the erasure.
    """
    erasure = Erasure.objects.filter(pk=erasure_id).first()
    if erasure is None or erasure.state != ErasureState.ERASED:
        return erasure is not None and erasure.state == ErasureState.PROVEN
    if erasure.packs is None:
        # Save the list of packs before deleting any of them.
        erasure.packs = find_packs_mentioning(erasure.subject)
        erasure.save(update_fields=["packs"])
    Pack.objects.filter(pk__in=erasure.packs, removed_at=None).update(removed_at=timezone.now())
    remove_files_of_removed_packs()
    try:
        _save_receipt(erasure_id, load_and_announce_pack_key())
    except EventNotSealed, FileNotFoundError:  # the checkpoint is not signed or published yet
        return False
    return True


@transaction.atomic(durable=True)
def _save_receipt(erasure_id: int, key: PackSigningKey) -> None:
    rows = Erasure.objects.select_for_update(of=("self",))
    erasure = rows.select_related("requested_by").get(pk=erasure_id)
    state = next_state(erasure.state, ErasureTransition.PROVE)
    if state is None:
        return
    erasure.receipt, erasure.receipt_sha256 = _build_zip(erasure, key)
    erasure.state = state
    erasure.save(update_fields=["receipt", "receipt_sha256", "state"])
    record(
        PrivacyEvent.ERASURE_PROVEN,
        subject=erasure,
        by=get_system_actor(),
        subject_id=erasure.subject,
        sha256=erasure.receipt_sha256,
        packs_removed=len(erasure.packs or []),
    )


def _build_zip(erasure: Erasure, key: PackSigningKey) -> tuple[bytes, str]:
    event = Event.objects.get(pk=erasure.event or 0)
    tree = Tree.objects.get()
    keys = get_log_path(get_log_root(), tree.incarnation) / VERIFIER_KEYS_FILE
    archive = PackZipArchive()
    try:
        archive.add("receipt.json", _dump_json(_build_receipt(erasure, event)))
        archive.add("commitments.jsonl", decompress_listing(bytes(erasure.listing)))
        archive.add("entry.json", bytes(event.entry))
        archive.add("entry.tlog-proof", build_inclusion_proof(event))
        archive.add("log.vkey", keys.read_bytes())
        archive.add("allowed_signers", key.allowed_signers(tree.origin))
        archive.add("README.txt", _render_readme(erasure, event, tree.origin))
        archive.add("gatehouse_verify.py", Path(gatehouse_verify.__file__).read_bytes())
        manifest = archive.manifest
        archive.add("MANIFEST.sha256", manifest)
        archive.add("MANIFEST.sha256.sig", key.sign_file(manifest))
        out = io.BytesIO()
        digest, _ = archive.assemble(out)
    finally:
        archive.close()
    return out.getvalue(), digest


def _build_receipt(erasure: Erasure, event: Event) -> dict[str, Any]:
    confirmed_by = erasure.confirmed_by
    return {
        "receipt": VERSION,
        "erasure": erasure.pk,
        "subject": erasure.subject,
        "basis": erasure.basis,
        "basis_in_words": erasure.get_basis_display(),
        "after_a_restore": erasure.renewed,
        "requested_by": erasure.requested_by.pseudonym,
        "requested_at": format_utc(erasure.requested_at),
        "confirmed_by": confirmed_by and confirmed_by.pseudonym,
        "confirmed_at": format_utc(erasure.confirmed_at),
        "erased_at": format_utc(erasure.erased_at),
        "event": str(event.uid),
        "erased": erasure.counts,
        "key": "destroyed",
        "commitments": decompress_listing(bytes(erasure.listing)).count(b"\n"),
        "commitments_sha256": erasure.listing_sha256,
        "packs_removed": erasure.packs or [],
        "packs_taken_away_before": _get_pack_downloads(erasure),
        "stays": _RETAINED_DATA,
    }


def _get_pack_downloads(erasure: Erasure) -> list[dict[str, Any]]:
    """Return the downloads of the removed packs. Those copies cannot be recalled."""
    downloads = Event.objects.filter(
        type=str(PackEvent.DOWNLOADED),
        stream__in=[f"evidence-pack/{pk}" for pk in erasure.packs or []],
    ).order_by("pk")
    return [
        {
            "pack": get_facts_section(event.facts, "object").get("id"),
            "by": event.actor,
            "at": format_utc(event.recorded_at),
        }
        for event in downloads
    ]


def _render_readme(erasure: Erasure, event: Event, origin: str) -> bytes:
    return _README.format(
        subject=erasure.subject,
        at=format_utc(erasure.erased_at),
        number=erasure.pk,
        event=event.uid,
        origin=origin,
    ).encode()


def _dump_json(document: Any) -> bytes:
    return orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS) + b"\n"
