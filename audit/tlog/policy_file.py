"""Trust policies (c2sp.org/tlog-policy): known logs, witnesses and the required quorum.

The format treats names as opaque bytes, so they are decoded losslessly with surrogate escapes.
"""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SignatureType, VerifierKey

NO_QUORUM: Final = "none"
_FORBIDDEN: Final = re.compile(rb"[\x00-\x08\x0b-\x1f\x7f]")
_SPACE: Final = re.compile(r"[ \t]+")


@dataclass(frozen=True)
class PolicyParticipant:
    """A log or witness, with its key and optional URL."""

    key: VerifierKey
    url: str = ""


@dataclass(frozen=True)
class WitnessGroup:
    """A set of witnesses or groups, of which ``needed`` must cosign."""

    needed: int
    members: tuple[str, ...]


@dataclass(frozen=True)
class Policy:
    """A parsed policy file. ``quorum`` is the name of a witness or group, or ``none``."""

    logs: Sequence[PolicyParticipant]
    witnesses: Mapping[str, PolicyParticipant]
    groups: Mapping[str, WitnessGroup]
    quorum: str

    @property
    def log_keys(self) -> list[VerifierKey]:
        return [log.key for log in self.logs]

    @property
    def witness_keys(self) -> list[VerifierKey]:
        return [witness.key for witness in self.witnesses.values()]

    def is_satisfied_by(self, cosigners: Collection[VerifierKey]) -> bool:
        """Return whether cosignatures by these keys meet the quorum."""
        return self.quorum == NO_QUORUM or self._has_witnessed(self.quorum, cosigners)

    def _has_witnessed(self, name: str, cosigners: Collection[VerifierKey]) -> bool:
        if name in self.witnesses:
            return self.witnesses[name].key in cosigners
        group = self.groups[name]
        return (
            sum(self._has_witnessed(member, cosigners) for member in group.members) >= group.needed
        )

    def __str__(self) -> str:
        lines = [f"log {log.key} {log.url}".rstrip() for log in self.logs]
        lines += [f"witness {name} {w.key} {w.url}".rstrip() for name, w in self.witnesses.items()]
        for name, group in self.groups.items():
            lines.append(f"group {name} {group.needed} {' '.join(group.members)}")
        return "\n".join([*lines, f"quorum {self.quorum}", ""])


@dataclass
class _PolicyParser:
    """The state of a policy while it is being parsed."""

    logs: list[PolicyParticipant] = field(default_factory=list)
    witnesses: dict[str, PolicyParticipant] = field(default_factory=dict)
    groups: dict[str, WitnessGroup] = field(default_factory=dict)
    grouped: set[str] = field(default_factory=set)
    quorum: str | None = None

    def log(self, vkey: str, url: str = "") -> None:
        key = VerifierKey.parse(vkey)
        if key.type is not SignatureType.ED25519:
            raise MalformedDocument(f"The key of the log {key.name} must not be a cosignature key.")
        self._reject_duplicate(key, self.logs)
        self.logs.append(PolicyParticipant(key, url))

    def witness(self, name: str, vkey: str, url: str = "") -> None:
        self._define(name)
        key = VerifierKey.parse(vkey)
        if not key.type.is_cosignature:
            raise MalformedDocument(f"The key of the witness {name} must be a cosignature key.")
        self._reject_duplicate(key, self.witnesses.values())
        self.witnesses[name] = PolicyParticipant(key, url)

    def group(self, name: str, needed: str, *members: str) -> None:
        self._define(name)
        for member in members:
            self._require_defined(member)
            if member in self.grouped:
                raise MalformedDocument(f"{member} is listed as a group member more than once.")
            self.grouped.add(member)
        keywords = {"any": 1, "all": len(members)}
        threshold = keywords.get(needed) or (
            int(needed) if re.fullmatch("[0-9]{1,4}", needed) else 0
        )
        if not 1 <= threshold <= len(members):
            raise MalformedDocument(
                f"The threshold {needed} is invalid for the group {name}, which has {len(members)} members."
            )
        self.groups[name] = WitnessGroup(threshold, members)

    def set_quorum(self, name: str) -> None:
        if self.quorum is not None:
            raise MalformedDocument("A policy must have only one quorum line.")
        if name != NO_QUORUM:
            self._require_defined(name)
        self.quorum = name

    def _define(self, name: str) -> None:
        if name == NO_QUORUM or name in self.witnesses or name in self.groups:
            raise MalformedDocument(f"The name {name} is already in use.")

    def _require_defined(self, name: str) -> None:
        if name not in self.witnesses and name not in self.groups:
            raise MalformedDocument(f"{name} must be defined before it is used.")

    @staticmethod
    def _reject_duplicate(key: VerifierKey, parties: Collection[PolicyParticipant]) -> None:
        if any(party.key.public == key.public for party in parties):
            raise MalformedDocument(f"The key of {key.name} is listed twice.")


def parse_policy(raw: bytes) -> Policy:
    """Parse a policy file.

    Raises:
        MalformedDocument: The policy is invalid. The message names the line.
    """
    parser = _PolicyParser()
    directives: dict[str, Callable[..., None]] = {
        "log": parser.log,
        "witness": parser.witness,
        "group": parser.group,
        "quorum": parser.set_quorum,
    }
    for number, line in enumerate(raw.split(b"\n"), start=1):
        if _FORBIDDEN.search(line):
            raise MalformedDocument(f"Line {number} of the policy contains a control character.")
        tokens = _SPACE.split(line.decode("utf-8", "surrogateescape").strip(" \t"))
        if not tokens[0] or tokens[0].startswith("#"):
            continue
        try:
            directives[tokens[0]](*tokens[1:])
        except (KeyError, TypeError) as error:
            raise MalformedDocument(
                f"Line {number} of the policy is invalid: {tokens[0]!r:.40}."
            ) from error
        except MalformedDocument as error:
            raise MalformedDocument(f"Line {number} of the policy: {error}") from error
    if parser.quorum is None:
        raise MalformedDocument("A policy must have a quorum line.")
    return Policy(parser.logs, parser.witnesses, parser.groups, parser.quorum)
