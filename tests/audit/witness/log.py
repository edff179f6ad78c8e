"""An in-memory log that can be forked."""

from audit.tlog.checkpoints import Checkpoint
from audit.tlog.keys import SigningKey
from audit.tlog.merkle import compute_root, consistency_path, leaf_hash
from audit.tlog.notes import Note, sign_checkpoint
from audit.witness.submission import CheckpointSubmission

ORIGIN = "gatehouse.example.com/log"


class Log:
    def __init__(self, entries=0, *, key=None, origin=ORIGIN, prefix="entry"):
        self.key = key or SigningKey.generate(origin)
        self.origin = origin
        self.leaves = []
        self.grow(entries, prefix=prefix)

    def grow(self, count, prefix="entry"):
        start = len(self.leaves)
        self.leaves += [leaf_hash(f"{prefix} {n}".encode()) for n in range(start, start + count)]
        return self

    def forked(self, at, to, prefix="other"):
        """Return a log with the same key and first entries, but different entries after them."""
        other = Log(key=self.key, origin=self.origin)
        other.leaves = self.leaves[:at]
        return other.grow(to - at, prefix)

    def node(self, height, index):
        return compute_root(self.leaves[index << height : (index + 1) << height])

    def path(self, old, new=None):
        return tuple(consistency_path(old, new or len(self.leaves), self.node)) if old else ()

    def note(self, size=None, *, keys=None) -> Note:
        size = len(self.leaves) if size is None else size
        checkpoint = Checkpoint(self.origin, size, compute_root(self.leaves[:size]))
        return sign_checkpoint(checkpoint, keys or [self.key], at=0)

    def submission(self, old=0, size=None, *, path=None, keys=None) -> bytes:
        size = len(self.leaves) if size is None else size
        path = self.path(old, size) if path is None else path
        return bytes(CheckpointSubmission(old, tuple(path), bytes(self.note(size, keys=keys))))
