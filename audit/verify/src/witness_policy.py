"""Witness policies (C2SP tlog-policy)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from audit.verify.src.errors import CheckFailed
from audit.verify.src.notes import Key
from audit.verify.src.parsing import parse_decimal


@dataclass
class Policy:
    """A tlog-policy: the keys of logs and witnesses, and the required quorum."""

    logs: list[Key] = field(default_factory=list)
    witnesses: dict[str, Key] = field(default_factory=dict)
    groups: dict[str, tuple[int, tuple[str, ...]]] = field(default_factory=dict)
    quorum: str = ""

    @classmethod
    def parse(cls, raw: bytes) -> Policy:
        policy = cls()
        for number, line in enumerate(raw.decode("utf-8", "surrogateescape").split("\n"), 1):
            tokens = line.split()
            if not tokens or tokens[0].startswith("#"):
                continue
            try:
                policy._parse_directive(*tokens)
            except (KeyError, TypeError, ValueError) as error:
                raise CheckFailed(
                    f"Line {number} of the policy is invalid: {line!r:.60}."
                ) from error
        if not policy.quorum:
            raise CheckFailed("The policy has no quorum line.")
        return policy

    def _parse_directive(self, directive: str, *rest: str) -> None:
        if directive == "log" and rest:
            self.logs.append(self._require_unique(Key.parse(rest[0]), self.logs))
        elif directive == "witness" and len(rest) > 1:
            self._require_new_name(rest[0])
            self.witnesses[rest[0]] = self._require_unique(
                Key.parse(rest[1]), self.witnesses.values()
            )
        elif directive == "group" and len(rest) > 2:
            self._require_new_name(rest[0])
            self._add_group(rest[0], rest[1], rest[2:])
        elif directive == "quorum" and len(rest) == 1 and not self.quorum:
            if rest[0] != "none" and not self._is_defined(rest[0]):
                raise ValueError(rest[0])
            self.quorum = rest[0]
        else:
            raise ValueError(directive)

    def _add_group(self, name: str, threshold: str, members: tuple[str, ...]) -> None:
        needed = {"any": 1, "all": len(members)}.get(threshold) or parse_decimal(threshold)
        taken = [member for _, others in self.groups.values() for member in others]
        if not 1 <= needed <= len(members) or not all(map(self._is_defined, members)):
            raise ValueError(name)
        if len({*taken, *members}) != len(taken) + len(members):
            raise CheckFailed(
                f"A member of the policy's group {name:.80} is listed more than once."
            )
        self.groups[name] = (needed, members)

    @staticmethod
    def _require_unique(key: Key, others: Iterable[Key]) -> Key:
        """Return the key if it is unique. One key under two names would count twice."""
        if any(key.public == other.public for other in others):
            raise CheckFailed(f"The policy lists the key of {key.name:.80} twice.")
        return key

    def _is_defined(self, name: str) -> bool:
        return name in self.witnesses or name in self.groups

    def _require_new_name(self, name: str) -> None:
        if name == "none" or self._is_defined(name):
            raise ValueError(name)

    def is_met_by(self, keys: Iterable[Key], name: str = "") -> bool:
        """Return whether cosignatures by these keys meet the quorum."""
        cosigners, name = list(keys), name or self.quorum
        if name == "none":
            return True
        if name in self.witnesses:
            return self.witnesses[name] in cosigners
        # Groups refer only to earlier names, so the recursion terminates.
        needed, members = self.groups[name]
        return sum(self.is_met_by(cosigners, member) for member in members) >= needed
