"""Verifying OpenSSH signatures (PROTOCOL.sshsig)."""

from __future__ import annotations

import base64
import hashlib
import re
import struct
from functools import partial
from typing import IO

from audit.verify.src.errors import Absent, Refused
from audit.verify.src.notes import ED25519, Key, _verify_signature
from audit.verify.src.parsing import of_base64

_BEGIN, _END = b"-----BEGIN SSH SIGNATURE-----", b"-----END SSH SIGNATURE-----"


def verify_sshsig(
    armored: bytes, signers: bytes, stream: IO[bytes], namespace: str
) -> tuple[str, bytes]:
    """Check what ``ssh-keygen -Y sign`` writes; return the principal and the public key blob."""
    lines = armored.strip().split(b"\n")
    if len(lines) < 3 or lines[0].strip() != _BEGIN or lines[-1].strip() != _END:
        raise Refused("It is no OpenSSH signature.")
    blob = of_base64(b"".join(line.strip() for line in lines[1:-1]).decode("ascii", "replace"))
    if blob[:10] != b"SSHSIG\x00\x00\x00\x01":
        raise Refused("It is an OpenSSH signature of another version.")
    key, signed_for, reserved, algorithm, signature = _strings(blob[10:], 5)
    if signed_for != namespace.encode() or algorithm not in {b"sha256", b"sha512"}:
        raise Refused(f"It was signed for {signed_for!r:.60}, not for {namespace}.")
    kind, raw = _strings(signature, 2)
    key_kind, public = _strings(key, 2)
    if kind != b"ssh-ed25519" or key_kind != b"ssh-ed25519" or len(public) != 32:
        raise Refused("It is not made with an Ed25519 key.")
    who = _allowed(signers, key, namespace)
    digest = hashlib.new(algorithm.decode())
    for chunk in iter(partial(stream.read, 1 << 20), b""):
        digest.update(chunk)
    parts = (signed_for, reserved, algorithm, digest.digest())
    message = b"SSHSIG" + b"".join(struct.pack(">I", len(part)) + part for part in parts)
    _verify_signature(Key(who, ED25519, public), raw, message)
    return who, key


def _strings(data: bytes, number: int) -> list[bytes]:
    found, at = [], 0
    for _ in range(number):
        if at + 4 > len(data):
            raise Refused("The signature is cut short.")
        length = int.from_bytes(data[at : at + 4], "big")
        found.append(data[at + 4 : at + 4 + length])
        at += 4 + length
    if at != len(data):
        raise Refused("The signature has another length than it says.")
    return found


def _allowed(signers: bytes, key: bytes, namespace: str) -> str:
    """Return the principal of the key in an allowed_signers file (ssh-keygen(1), ALLOWED SIGNERS)."""
    wanted = base64.b64encode(key)
    refused = "The key that signed it is not among the allowed signers."
    for line in signers.splitlines():
        words = line.strip().split()
        if len(words) < 3 or words[0].startswith(b"#") or wanted not in words[2:]:
            continue
        options = b" ".join(words[1 : words.index(wanted) - 1]).decode("utf-8", "replace")
        limits = re.fullmatch(r'namespaces="([^"*?!]*)"|', options, re.IGNORECASE)
        if limits is None:
            raise Absent(
                f"The allowed signer has options that ssh-keygen understands: {options:.80}."
            )
        if limits[1] is None or namespace in limits[1].split(","):
            return words[0].decode("utf-8", "replace")
        refused = f"The allowed signer may sign for {limits[1]:.80}, not for {namespace}."
    raise Refused(refused)
