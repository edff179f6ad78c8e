"""Check the tree against its leaves and the latest checkpoint."""

from collections.abc import Iterator

from django.db import connection

from audit.doctor.finding import Finding, judge, rows, value
from audit.tlog.merkle import Frontier

_CHUNK = 20_000
_LAST = "SELECT size, root FROM audit_checkpoint WHERE origin = %s ORDER BY size DESC LIMIT 1"


def check_tree() -> Finding:
    """Check that the leaves are contiguous and match their events and the root hash."""
    ((size, root, frontier),) = rows("SELECT size, root, frontier FROM audit_tree")
    problems = []
    ((leaves, first, last),) = rows("SELECT count(*), min(idx), max(idx) FROM audit_leaf")
    if (leaves, first, last) != (size, 0 if size else None, size - 1 if size else None):
        problems.append(
            f"The stored tree size is {size}, but there are {leaves} leaves, numbered {first} to {last}."
        )
    if differing := value(_DIFFERING):
        problems.append(f"{differing} leaves do not match their event's hash.")
    computed = Frontier()
    computed.extend(_leaf_hashes())
    if computed.root() != bytes(root) or computed.hashes != [bytes(node) for node in frontier]:
        problems.append("The leaves do not match the stored root hash.")
    return judge(
        "tree", problems, good=f"The {size} leaves are contiguous and match the root hash."
    )


_DIFFERING = """
SELECT count(*) FROM audit_leaf l LEFT JOIN audit_event e ON e.id = l.event_id
WHERE e.leaf_hash IS DISTINCT FROM l.leaf_hash
"""


def _leaf_hashes() -> Iterator[bytes]:
    with connection.chunked_cursor() as cursor:
        cursor.execute("SELECT leaf_hash FROM audit_leaf ORDER BY idx")
        while chunk := cursor.fetchmany(_CHUNK):
            for (leaf,) in chunk:
                yield bytes(leaf)


def check_sealing() -> Finding:
    """Check that the sequencer is not halted and that no checkpoint is ahead of the tree."""
    ((origin, size, root),) = rows("SELECT origin, size, root FROM audit_tree")
    problems = [reason for (reason,) in rows("SELECT reason FROM audit_halt ORDER BY id")]
    signed = 0
    for signed_size, signed_root in rows(_LAST, origin):
        signed = signed_size
        if signed > size:
            problems.append(
                f"A signed checkpoint covers {signed} entries, but the tree has only {size}."
            )
        elif signed == size and bytes(signed_root) != bytes(root):
            problems.append(f"The signed root hash at size {signed} does not match the tree.")
    success_message = f"The latest checkpoint covers {signed} of {size} entries."
    return judge("sealing", problems, good=success_message)
