"""Verifying OpenSSH signatures (PROTOCOL.sshsig)."""

from __future__ import annotations

import base64
import hashlib
import re
import struct
from functools import partial
from typing import IO

from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.notes import ED25519, Key, _verify_signature
from audit.verify.src.parsing import decode_base64

_BEGIN, _END = b"-----BEGIN SSH SIGNATURE-----", b"-----END SSH SIGNATURE-----"


def verify_sshsig(
    armored: bytes, signers: bytes, stream: IO[bytes], namespace: str
) -> tuple[str, bytes]:
    """Verify an ``ssh-keygen -Y sign`` signature and return the principal and public key blob."""
    lines = armored.strip().split(b"\n")
    if len(lines) < 3 or lines[0].strip() != _BEGIN or lines[-1].strip() != _END:
        raise CheckFailed("The file is not an OpenSSH signature.")
    blob = decode_base64(b"".join(line.strip() for line in lines[1:-1]).decode("ascii", "replace"))
    if blob[:10] != b"SSHSIG\x00\x00\x00\x01":
        raise CheckFailed("The OpenSSH signature has an unsupported version.")
    key, signed_for, reserved, algorithm, signature = _read_ssh_strings(blob[10:], 5)
    if signed_for != namespace.encode() or algorithm not in {b"sha256", b"sha512"}:
        raise CheckFailed(
            f"The signature is for the namespace {signed_for!r:.60}, not {namespace}."
        )
    kind, raw = _read_ssh_strings(signature, 2)
    key_kind, public = _read_ssh_strings(key, 2)
    if kind != b"ssh-ed25519" or key_kind != b"ssh-ed25519" or len(public) != 32:
        raise CheckFailed("The signature was not made with an Ed25519 key.")
    principal = _find_principal(signers, key, namespace)
    digest = hashlib.new(algorithm.decode())
    for chunk in iter(partial(stream.read, 1 << 20), b""):
        digest.update(chunk)
    parts = (signed_for, reserved, algorithm, digest.digest())
    message = b"SSHSIG" + b"".join(struct.pack(">I", len(part)) + part for part in parts)
    _verify_signature(Key(principal, ED25519, public), raw, message)
    return principal, key


def _read_ssh_strings(data: bytes, number: int) -> list[bytes]:
    strings, offset = [], 0
    for _ in range(number):
        if offset + 4 > len(data):
            raise CheckFailed("The signature is truncated.")
        length = int.from_bytes(data[offset : offset + 4], "big")
        strings.append(data[offset + 4 : offset + 4 + length])
        offset += 4 + length
    if offset != len(data):
        raise CheckFailed("The signature has an invalid length.")
    return strings


def _find_principal(signers: bytes, key: bytes, namespace: str) -> str:
    """Return the principal of the key in an allowed_signers file (ssh-keygen(1), ALLOWED SIGNERS)."""
    encoded_key = base64.b64encode(key)
    error_message = "The signing key is not one of the allowed signers."
    for line in signers.splitlines():
        tokens = line.strip().split()
        if len(tokens) < 3 or tokens[0].startswith(b"#") or encoded_key not in tokens[2:]:
            continue
        options = b" ".join(tokens[1 : tokens.index(encoded_key) - 1]).decode("utf-8", "replace")
        limits = re.fullmatch(r'namespaces="([^"*?!]*)"|', options, re.IGNORECASE)
        if limits is None:
            raise MissingInput(
                f"The allowed signer has options that only ssh-keygen supports: {options:.80}."
            )
        if limits[1] is None or namespace in limits[1].split(","):
            return tokens[0].decode("utf-8", "replace")
        error_message = f"The allowed signer may sign for {limits[1]:.80}, not for {namespace}."
    raise CheckFailed(error_message)
