"""The minimal interface of an evidence parser."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import BinaryIO, Protocol

from common.canonical import Json
from report_formats.facts.platforms import Platform
from report_formats.inventory import Inventory
from report_formats.outcomes import EvidenceOutcome

type Facts = Mapping[str, Json]


@dataclass(frozen=True, slots=True)
class Parsed:
    """The result of parsing a report.

    Attributes:
        outcome: the report's own result. Gates decide what it means for a release.
        facts: the data that gate expressions read as `evidence`: JSON with finite numbers and no
            NUL.
        summary: one sentence for display.
        name: the suite, tool or job name in the report; empty if it has none.
        about: digests (`sha256:…`) of the image that the report describes, if it names one.
        holds_secrets: whether such files often contain secrets, in which case the file is not
            stored.
        also: other kinds that can read additional data from the same file.
        ran: per-item results in a kind-specific encoding, for kinds whose facts have only totals.
        tools: the programs that wrote the report (for VEX, the authors); empty if unknown.
        subjects: the items checked, such as a directory or resource addresses; empty if unknown.
            A report replaces another only if tools and subjects match.
        inventory: all packages and vulnerabilities that the report lists.
        model_files: the SHA-256 of each model file that the report covers, by path. A digest is
            empty if the report has none.
        platform: the system, architecture or image that was checked; empty if unknown.
        is_other_shard: set for `Kind.what_stays`, not by parsers. The later report comes from another
            shard, so a case that it lacks was not removed.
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
    inventory: Inventory = field(default_factory=Inventory, repr=False, compare=False)
    model_files: Mapping[str, str] = field(default_factory=dict, repr=False, compare=False)
    platform: Platform = frozenset()
    is_other_shard: bool = field(default=False, repr=False, compare=False)


class Parser(Protocol):
    """Parser for one evidence kind. Change `version` whenever the same file would yield different facts.

    A parser can subclass `report_formats.kind.Kind` for more features, but does not have to.
    """

    @property
    def kind(self) -> str: ...

    @property
    def version(self) -> str: ...

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse at most `limit` bytes. Raise EvidenceRejected if they are not a report of this kind."""
        ...
