"""What a parser of evidence is at least: bytes in, facts and an outcome out."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import BinaryIO, Protocol, TypeAlias

from common.canonical import Json
from releases.outcomes import EvidenceOutcome

Facts: TypeAlias = Mapping[str, Json]


@dataclass(frozen=True, slots=True)
class Parsed:
    """What a report says.

    Attributes:
        outcome: what the report says by itself; gates decide what it means.
        facts: what gate expressions read as `evidence`; JSON, finite numbers, no NUL.
        summary: one sentence for people.
        name: what the report calls its suite, its tool or its job; empty if it does not.
        about: digests (`sha256:…`) by which the report names the image it is about, if it does.
        holds_secrets: whether such files mostly hold passwords or tokens, so that the bytes are not kept.
        also: kinds as which the same file can be read too, since it holds more than this one reads.
        ran: what was run and how it ended, in the kind's own form, where facts have only its numbers.
        tools: the programs that wrote it (for VEX, the authors); empty where the format does not say.
        subjects: what was checked, such as a folder or resource addresses; empty if the format omits it.
            A report replaces another only if tools and subjects match.
    """

    outcome: EvidenceOutcome
    facts: Facts
    summary: str
    name: str = ""
    ran: bytes = b""
    about: tuple[str, ...] = ()
    holds_secrets: bool = False
    also: tuple[str, ...] = ()
    tools: Collection[str] = ()
    subjects: Collection[str] = ()


class Parser(Protocol):
    """One kind of evidence. `version` changes whenever the same bytes would give other facts.

    What else there is to say of a kind, `releases.parsers.kind.Kind` has; a parser need not be one.
    """

    @property
    def kind(self) -> str: ...

    @property
    def version(self) -> str: ...

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Read at most `limit` bytes; raise EvidenceRejected for what is no report of this kind."""
        ...
