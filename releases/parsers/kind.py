"""One kind of evidence: everything that is said and done about it stands in its class.

A new kind is one new file here and its line in the settings.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, BinaryIO, ClassVar, Final, NamedTuple

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.collecting import without_collecting
from releases.parsers.port import Facts, Parsed, Parser
from releases.parsers.preset import Preset

if TYPE_CHECKING:
    from releases.parsers.look import Look

_WORST_FIRST: Final = (
    EvidenceOutcome.ERROR,
    EvidenceOutcome.INCONCLUSIVE,
    EvidenceOutcome.FAIL,
    EvidenceOutcome.PASS,
)


class Row(NamedTuple):
    """One line of a report."""

    name: str
    message: str


class Flaw(NamedTuple):
    """One thing that a scanner found, by the name under which people know it.

    Attributes:
        where: the package or the file. With the same name in the same place it is the same flaw.
    """

    id: str
    severity: str
    where: str
    detail: str = ""


class Kind:
    """What the portal knows of a kind.

    Attributes:
        title: what people call it, as a heading.
        report: the same in a sentence, as in "No JUnit report for api 1.2."
        hint: what it is for, in the list to choose from.
        facts: name → what it is, for whoever writes a gate; empty where every report has names of its own.
        presets: gates that are picked by clicking.
        first_facts: what people want to see first; the database keeps no order of names.
        facts_for_rules: facts that only rules need; with dots for those inside of others.
        lists_failures: whether the fact `failures` names what went wrong, each with `name` and `message`.
        names_flaws: whether ``flaws`` says one by one what was found.
        columns: what stands above the table of `rows`.
        reads_runs: whether several reports can only be read together with what each of them ran.
        comes_in_parts: whether the files of a folder are one report, whatever each calls itself.
        tracks_cases: whether ``what_stays`` compares reports case by case, so that one can replace many.
        excuses_others: whether it takes findings away from others, which needs a right of its own.
        predicate_types: beginnings of the types of signed statements that hold such a report.
        reads_statements: whether it reads the signed statement itself, and not the report inside.
        added_later: facts that reports lack which were read before there was such a fact.
    """

    kind: str
    version: str
    title: str
    report: str
    hint: str
    facts: ClassVar[Mapping[str, str]] = {}
    presets: ClassVar[Sequence[Preset]] = ()
    first_facts: ClassVar[Sequence[str]] = ()
    facts_for_rules: ClassVar[Collection[str]] = ()
    lists_failures: ClassVar[bool] = False
    names_flaws: ClassVar[bool] = False
    columns: ClassVar[tuple[str, str]] = ("Test", "What it said")
    reads_runs: ClassVar[bool] = False
    comes_in_parts: ClassVar[bool] = False
    tracks_cases: ClassVar[bool] = False
    excuses_others: ClassVar[bool] = False
    predicate_types: ClassVar[Sequence[str]] = ()
    reads_statements: ClassVar[bool] = False
    added_later: ClassVar[Mapping[str, Json]] = {}

    def __init_subclass__(cls) -> None:
        """Let every kind read without garbage collection: of a report nothing is garbage."""
        if "parse" in vars(cls):
            cls.parse = without_collecting(cls.parse)  # type: ignore[method-assign]  # of the same signature

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Read at most `limit` bytes; raise EvidenceRejected for what is no report of this kind."""
        raise NotImplementedError

    def looks_like(self, look: "Look") -> bool:
        """Return whether a report that looks so is of this kind; asked where nobody said the kind.

        Narrow enough that no other kind says yes to the same.
        """
        return False

    def as_signed(self, parsed: Parsed, claims: Sequence[Mapping[str, str]]) -> Parsed:
        """Return what a report says once its signatures were checked.

        Args:
            claims: of each trusted signer what the certificate says; nobody signed where it is empty.
        """
        return parsed

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Return what several reports say together: one answer, or several where they contradict each other.

        Whoever judges them has to be content with each answer. Unless a kind knows better, a value that
        several reports have is taken from each of them in turn.
        """
        everything = _overlaid(reports)
        answers: dict[str, Parsed] = {}
        for report in reports:
            facts = _overlaid([Parsed(report.outcome, everything, ""), report])
            answers.setdefault(
                repr(facts), Parsed(worst(reports), facts, summaries(reports), report.name)
            )
        return list(answers.values())

    def what_stays(self, earlier: Sequence[Parsed], later: Parsed) -> Iterator[Parsed | None]:
        """Yield for each earlier report what still counts of it when a later one has come.

        Called for unnamed reports with the same tool and subject. By default, a report that calls itself
        the same is a rerun, and nothing is left of the earlier one, unless the two have nothing in common.
        """
        now = {*later.subjects, *self.speaks_of(later.facts)}
        for report in earlier:
            before = {*report.subjects, *self.speaks_of(report.facts)}
            is_another = before and now and not before & now
            yield report if report.name != later.name or is_another else None

    def is_newer(self, facts: Facts, other: Facts) -> bool:
        """Return whether a report is newer than another by its own dates, so the other cannot replace it."""
        return False

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of what a report is about; empty where that is the same for every report."""
        return frozenset()

    def may_be_silent(self, facts: Facts) -> bool:
        """Return whether an inconclusive report is no obstacle where others of its kind have an answer."""
        return False

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts for a rule that reads these names."""
        return {**self.added_later, **facts}

    def shown(self, facts: Facts) -> Iterator[tuple[str, Json]]:
        """Yield the facts that people read, by their full names in words; lists are shown elsewhere."""
        first = [name for name in self.first_facts if name in facts]
        for name in (*first, *sorted(facts.keys() - set(first))):
            yield from self._shown(name, facts[name])

    def rows(self, facts: Facts) -> Sequence["Row"]:
        """Return what people read one by one, the worst first."""
        failures = map(as_mapping, as_list(facts["failures"]) if self.lists_failures else ())
        return [Row(str(each["name"]), str(each["message"])) for each in failures]

    def flaws(self, facts: Facts) -> Sequence[Flaw]:
        """Return what a scanner found, the worst first."""
        return ()

    def _shown(self, name: str, value: Json) -> Iterator[tuple[str, Json]]:
        if name in self.facts_for_rules:
            return
        if isinstance(value, Mapping):
            for inner, child in value.items():
                yield from self._shown(f"{name}.{inner}", child)
        elif not isinstance(value, list):
            yield name.replace("_", " "), value

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Return what has to be said beside the answer of a rule that reads these names; mostly nothing."""
        return ""


class OtherKind(Kind):
    """A kind whose parser says no more of itself than it has to, or that nobody reads here."""

    def __init__(self, kind: str, parser: Parser | None = None) -> None:
        self.kind = kind
        self.version = parser.version if parser else ""
        self.title = kind
        self.report = f"{kind} report"
        self.hint = kind
        self._parser = parser

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Let the parser read."""
        if self._parser is None:
            raise NotImplementedError(f"Nobody reads {self.kind} here.")
        return self._parser.parse(stream, limit=limit)


def worst(reports: Iterable[Parsed]) -> EvidenceOutcome:
    """Return the worst outcome; what could not be told is worse than a definite no."""
    return min((report.outcome for report in reports), key=_WORST_FIRST.index)


def summaries(reports: Iterable[Parsed]) -> str:
    """Return what the reports say, each thing once."""
    return " ".join(dict.fromkeys(report.summary for report in reports if report.summary))


def summed(reports: Sequence[Parsed], names: Iterable[str]) -> dict[str, Json]:
    """Return the sums of the numbers of these names."""
    return {name: _sum(report.facts.get(name, 0) for report in reports) for name in names}


def summed_if_known(reports: Sequence[Parsed], names: Iterable[str]) -> dict[str, Json]:
    """Return the sums of the numbers that every report has; a sum with an unknown term is absent."""
    known = [name for name in names if all(name in report.facts for report in reports)]
    return summed(reports, known)


def name_of_all(reports: Iterable[Parsed]) -> str:
    """Return the name that all of them have; empty where they have several."""
    names = {report.name for report in reports}
    return names.pop() if len(names) == 1 else ""


def as_list(value: Json) -> Sequence[Json]:
    """Return a list among facts; an empty one for what is none."""
    return value if isinstance(value, list) else []


def as_mapping(value: Json) -> Facts:
    """Return an object among facts; an empty one for what is none."""
    # The first question answers nearly always, and the second takes five times as long.
    return value if isinstance(value, dict) or isinstance(value, Mapping) else {}  # noqa: SIM101 -- for speed


def _sum(numbers: Iterable[Json]) -> int | float:
    return round(sum(number for number in numbers if isinstance(number, int | float)), 3)


def _overlaid(reports: Iterable[Parsed]) -> dict[str, Json]:
    """Return all values, where several reports have one that of the last."""
    facts: dict[str, Json] = {}
    for report in reports:
        facts = _over(facts, report.facts)
    return facts


def _over(below: Facts, above: Facts) -> dict[str, Json]:
    merged = dict(below)
    for name, value in above.items():
        under = merged.get(name)
        if isinstance(under, Mapping) and isinstance(value, Mapping):
            merged[name] = _over(under, value)
        else:
            merged[name] = value
    return merged
