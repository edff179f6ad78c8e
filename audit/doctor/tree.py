"""Check the tree against its leaves and the latest checkpoint."""

from collections.abc import Iterator

from django.db import connection
from django.utils import timezone

from audit.doctor.results import DoctorResult, build_result, fetch_rows, fetch_value
from audit.models import MAX_SIGNING_DELAY, Leaf
from audit.tlog.merkle import MerkleFrontier

_CHUNK_SIZE = 20_000
_LATEST_CHECKPOINT_SQL = (
    "SELECT size, root FROM audit_checkpoint WHERE origin = %s ORDER BY size DESC LIMIT 1"
)


def check_tree() -> DoctorResult:
    """Check that the leaves are contiguous and match their events and the root hash."""
    ((size, root, frontier),) = fetch_rows("SELECT size, root, frontier FROM audit_tree")
    problems = []
    ((leaves, first, last),) = fetch_rows("SELECT count(*), min(idx), max(idx) FROM audit_leaf")
    if (leaves, first, last) != (size, 0 if size else None, size - 1 if size else None):
        problems.append(
            f"The stored tree size is {size}, but there are {leaves} leaves, numbered {first} to {last}."
        )
    if differing := fetch_value(_HASH_MISMATCH_SQL):
        problems.append(f"{differing} leaves do not match their event's hash.")
    computed = MerkleFrontier()
    computed.extend(_iter_leaf_hashes())
    if computed.root() != bytes(root) or computed.hashes != [bytes(node) for node in frontier]:
        problems.append("The leaves do not match the stored root hash.")
    return build_result(
        "tree",
        problems,
        success_message=f"The {size} leaves are contiguous and match the root hash.",
    )


_HASH_MISMATCH_SQL = """
SELECT count(*) FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
WHERE e.leaf_hash IS DISTINCT FROM l.leaf_hash
"""


def _iter_leaf_hashes() -> Iterator[bytes]:
    with connection.chunked_cursor() as cursor:
        cursor.execute("SELECT leaf_hash FROM audit_leaf ORDER BY idx")
        while chunk := cursor.fetchmany(_CHUNK_SIZE):
            for (leaf,) in chunk:
                yield bytes(leaf)


def check_sealing() -> DoctorResult:
    """Check that the sequencer is not halted, and that the checkpoints keep up with the tree."""
    ((origin, size, root),) = fetch_rows("SELECT origin, size, root FROM audit_tree")
    problems = [reason for (reason,) in fetch_rows("SELECT reason FROM audit_halt ORDER BY id")]
    signed = 0
    for signed_size, signed_root in fetch_rows(_LATEST_CHECKPOINT_SQL, origin):
        signed = signed_size
        if signed > size:
            problems.append(
                f"A signed checkpoint covers {signed} entries, but the tree has only {size}."
            )
        elif signed == size and bytes(signed_root) != bytes(root):
            problems.append(f"The signed root hash at size {signed} does not match the tree.")
    overdue = timezone.now() - MAX_SIGNING_DELAY
    if Leaf.objects.filter(idx=signed, event__recorded_at__lt=overdue).exists():
        problems.append(
            f"Only {signed} of {size} entries are signed. Check that the signer is running, and read its log."
        )
    success_message = f"The latest checkpoint covers {signed} of {size} entries."
    return build_result("sealing", problems, success_message=success_message)
