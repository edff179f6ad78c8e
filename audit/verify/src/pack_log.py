"""Evidence pack checks: checkpoint and tiles."""

from __future__ import annotations

from typing import Any

from audit.verify.src.checkpoints import check_checkpoint, check_earlier
from audit.verify.src.crypto import Ed25519PublicKey, load_pem_public_key
from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.log import report_canonical_check
from audit.verify.src.notes import Key, Note
from audit.verify.src.pack_files import PackFiles
from audit.verify.src.sources import read_file
from audit.verify.src.tiles import ScanOptions, Tiles
from audit.verify.src.tree import rebuild_tree
from audit.verify.src.witness_policy import Policy


class LogChecks(PackFiles):
    """Checks that the tiles match a trusted checkpoint."""

    def _check_checkpoint(self) -> None:
        pack_keys = [
            Key.parse(line)
            for line in read_file(self.source, "log.vkey").decode().split("\n")
            if line
        ]
        self.pack_keys = pack_keys
        policy = self.trust.policy
        if policy is None and self.source.has("policy.tlog"):
            policy = Policy.parse(read_file(self.source, "policy.tlog"))
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        self.keys = trusted_keys or pack_keys
        raw = read_file(self.source, "log/checkpoint")
        self.checkpoint = check_checkpoint(
            self.report, raw, self.keys, policy, pinned=bool(trusted_keys)
        )
        self.policy = policy
        self.notes.add(raw)
        if self.trust.policy is None and policy is not None and policy.quorum != "none":
            self.report.limit(
                "witnesses",
                "The witness policy was taken from the pack, so the pack's author could have "
                "chosen the witnesses. Compare it with a trusted policy, or pass one with "
                "--policy.",
            )

    def _check_openssl_files(self) -> None:
        """Check the copies of the key and signature that are provided for OpenSSL."""
        note = Note.parse(read_file(self.source, "log/checkpoint"))
        if read_file(self.source, "log/checkpoint.body") != note.text.encode():
            raise CheckFailed("log/checkpoint.body is not the text of the checkpoint.")
        signature = read_file(self.source, "log/checkpoint.sig")
        if signature not in [payload for _, _, payload in note.signatures]:
            raise CheckFailed("log/checkpoint.sig is not one of the checkpoint's signatures.")
        if Ed25519PublicKey is None:
            raise MissingInput("Checking log.pem requires the `cryptography` package.")
        pem: Any = load_pem_public_key(read_file(self.source, "log.pem"))
        if pem.public_bytes_raw() not in [key.public for key in self.keys]:
            raise CheckFailed("log.pem is not the key that signed the checkpoint.")
        self.report.ok(
            "openssl files", "log.pem, checkpoint.body and checkpoint.sig match the checkpoint."
        )

    def _check_tiles(self) -> None:
        checkpoint = self._signed_checkpoint()
        tiles = Tiles(self.path, "log/", checkpoint.size)
        full = self.scope.get("mode") == "full"
        since, until = self._period()
        period = (since.encode(), until.encode()) if full else None
        options = ScanOptions(full, full and self.trust.forms, period)
        tree = rebuild_tree(self.report, "tiles", self.workers, tiles, options, whole=full)
        if tree.root != checkpoint.root:
            raise CheckFailed(
                f"The tiles have the root hash {tree.root.hex()}, which is not the signed root."
            )
        self.tree = tree
        if not self.report.has_failed("tiles"):
            entries = f" and {tree.entries} entries" if full else ""
            self.report.ok("tiles", f"{tree.tiles_seen} tiles{entries} match the signed root.")
            if full:
                report_canonical_check(self.report, forms=self.trust.forms)

    def _check_earlier(self) -> None:
        if self.trust.earlier is not None:
            checkpoint = self._signed_checkpoint()
            check_earlier(
                self.report,
                self.trust.earlier,
                self.keys,
                checkpoint,
                self._verified_tree(),
                whole=False,
            )
