"""Base class for evidence kinds, and helpers for combining reports.

To add a kind, define a subclass of `Kind` that sets `kind` and implements `parse`.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, BinaryIO, ClassVar, Final, NamedTuple

from common.canonical import Json
from report_formats.gate_presets import Preset
from report_formats.inventory import Inventory
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.gc_pause import without_garbage_collection
from report_formats.port import Facts, Parsed, Parser

if TYPE_CHECKING:
    from report_formats.sniffing import ReportPreview

_MAX_NAMED: Final = 3
_MAX_NAME_LENGTH: Final = 120
_WORST_FIRST: Final = (
    EvidenceOutcome.ERROR,
    EvidenceOutcome.INCONCLUSIVE,
    EvidenceOutcome.FAIL,
    EvidenceOutcome.PASS,
)


class Row(NamedTuple):
    """One row of a report's details table."""

    name: str
    message: str


class ScanFinding(NamedTuple):
    """A vulnerability or other scanner finding.

    Attributes:
        id: its public identifier, such as a CVE or rule ID.
        where: the package or file. Findings with the same `id` and `where` are the same finding.
    """

    id: str
    severity: str
    where: str
    detail: str = ""


class AdverseFact(NamedTuple):
    """A count, list or flag that approvers see as a risk, although the report did not fail.

    Attributes:
        name: the fact's name. Use dots for nested facts.
        label: a plural noun phrase for a count or list, or a statement for a flag.
        listed_in: the fact that names what is counted.
        above: another count that it must exceed.
        parts: the facts whose sum it is.
    """

    name: str
    label: str
    listed_in: str = ""
    above: str = ""
    is_serious: bool = False
    parts: tuple[str, ...] = ()

    def read(self, facts: Facts) -> tuple[list[str], int]:
        """Return the listed names and the count, which is 0 if the report has no such problem."""
        value: Json = facts
        for key in self.name.split("."):
            value = as_mapping(value).get(key)
        names = as_list(value) or as_list(facts.get(self.listed_in))
        count, limit = len(value) if isinstance(value, list) else value, facts.get(self.above, 0)
        if not (isinstance(count, int) and isinstance(limit, int) and count > limit):
            return [], 0
        return [str(name) for name in names], count

    def describe(self, facts: Facts) -> str:
        """Return the label with the value; empty without the problem. A serious one has every name."""
        names, count = self.read(facts)
        if not count:
            return ""
        if count is True:
            return self.label
        return self.label + (
            list_names(names, count, len(names) if self.is_serious else _MAX_NAMED) or f": {count}"
        )


class Kind:
    """An evidence kind: how its reports are parsed, combined and displayed.

    Attributes:
        title: the display name, used in headings.
        report: the name used in sentences, as in "No JUnit report for api 1.2."
        hint: the description shown in the list of kinds.
        facts: description of each fact, for gate authors; empty if fact names vary by report.
        presets: predefined gates offered in the policy editor.
        first_facts: facts to display first, because the database does not preserve key order.
        facts_for_rules: facts that gates can read but pages hide. Use dots for nested facts.
        lists_failures: whether the `failures` fact lists entries with `name` and `message`.
        names_flaws: whether ``flaws`` returns individual findings.
        is_test: whether its reports count as tests in the change report.
        columns: column headings for the table of `rows`.
        reads_runs: whether combining reports requires each report's `Parsed.ran`.
        comes_in_parts: whether the files in a directory form one report, regardless of their names.
        is_named_by_file: whether each file is a report of its own, named after the file by default.
        tracks_cases: whether ``what_stays`` compares individual cases, so one report can replace
            many.
        excuses_others: whether it suppresses findings of other reports, which needs its own
            permission.
        predicate_types: prefixes of the in-toto predicate types that contain such a report.
        reads_statements: whether `parse` receives the whole in-toto statement instead of its
            predicate.
        compares_files: whether `compare_files` ties a report to a model version, instead of a digest.
        describes_one_build: whether a failure says nothing about other builds of the commit.
        added_later: default values for facts that older stored reports lack.
        problem_nouns: the singular and plural noun for each fact that counts problems.
        listed_problem: the one of those facts that counts the first entries of `rows`.
        adverse_facts: the problems that a report can have without failing.
        next_step: how to fix a failure, as in "Fix the tests and upload a new JUnit report."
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
    is_test: ClassVar[bool] = False
    columns: ClassVar[tuple[str, str]] = ("Test", "Message")
    reads_runs: ClassVar[bool] = False
    comes_in_parts: ClassVar[bool] = False
    is_named_by_file: ClassVar[bool] = False
    tracks_cases: ClassVar[bool] = False
    excuses_others: ClassVar[bool] = False
    predicate_types: ClassVar[Sequence[str]] = ()
    reads_statements: ClassVar[bool] = False
    compares_files: ClassVar[bool] = False
    describes_one_build: ClassVar[bool] = False
    added_later: ClassVar[Mapping[str, Json]] = {}
    problem_nouns: ClassVar[Mapping[str, tuple[str, str]]] = {}
    listed_problem: ClassVar[str] = ""
    adverse_facts: ClassVar[Sequence[AdverseFact]] = ()
    next_step: ClassVar[str] = "Fix the cause"

    def __init_subclass__(cls) -> None:
        """Pause garbage collection during each subclass's `parse`, where it would free nothing."""
        if "parse" in vars(cls):
            cls.parse = without_garbage_collection(cls.parse)  # type: ignore[method-assign]  # same signature

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Parse at most `limit` bytes. Raise EvidenceRejected if they are not a report of this kind."""
        raise NotImplementedError

    def looks_like(self, look: "ReportPreview") -> bool:
        """Return whether the file is a report of this kind. Used when an upload specifies no kind.

        The check must not match reports of any other kind.
        """
        return False

    def list_serious_aspects(self, facts: Facts) -> Mapping[str, str]:
        """Return key → label for what makes a serious fact worse without adding a name to its list."""
        return {}

    def compare_files(self, parsed: Parsed, files: Mapping[str, str]) -> Parsed:
        """Return the result after comparing `Parsed.model_files` with the version's files.

        Args:
            files: the SHA-256 of each file of the version, by path; empty if they are unknown.
        """
        return parsed

    def as_signed(self, parsed: Parsed, claims: Sequence[Mapping[str, str]]) -> Parsed:
        """Return the result to store after the report's signatures have been verified.

        Args:
            claims: the certificate claims of each trusted signer; empty if there is none.
        """
        return parsed

    def as_named(self, parsed: Parsed, name: str) -> Parsed:
        """Return the result to store under the name that the upload gave it, if any."""
        return parsed

    def together(self, reports: Sequence[Parsed]) -> Sequence[Parsed]:
        """Combine several reports into one result, or into several if they conflict.

        A gate must pass for every returned result. By default the facts are merged, and each
        report's value for a conflicting fact produces a separate result.
        """
        merged_facts = _merge_facts(reports)
        results: dict[str, Parsed] = {}
        for report in reports:
            facts = _merge_facts([Parsed(report.outcome, merged_facts, ""), report])
            results.setdefault(
                repr(facts),
                Parsed(get_worst_outcome(reports), facts, join_summaries(reports), report.name),
            )
        return list(results.values())

    def what_stays(self, earlier: Sequence[Parsed], later: Parsed) -> Iterator[Parsed | None]:
        """Yield the part of each earlier report that still counts, or None if `later` replaces it.

        Called for unnamed reports with the same tool and subject. By default, a report with the
        same `Parsed.name` is a rerun and replaces the earlier one, unless their subjects do not
        overlap.
        """
        later_subjects = {*later.subjects, *self.speaks_of(later.facts)}
        for report in earlier:
            earlier_subjects = {*report.subjects, *self.speaks_of(report.facts)}
            is_unrelated = (
                earlier_subjects and later_subjects and not earlier_subjects & later_subjects
            )
            yield report if report.name != later.name or is_unrelated else None

    def can_rerun_in_part(self, report: Parsed) -> bool:
        """Return whether a rerun of only some of the report's files can update it."""
        return False

    def without_times(self, report: Parsed) -> Parsed:
        """Return the report without the times by which ``what_stays`` recognizes parallel jobs."""
        return report

    def is_newer(self, facts: Facts, other: Facts) -> bool:
        """Return whether `facts` has a later date than `other`, which then cannot replace it."""
        return False

    def speaks_of(self, facts: Facts) -> frozenset[str]:
        """Return the names of the items a report covers; empty if all reports cover the same."""
        return frozenset()

    def may_be_silent(self, facts: Facts) -> bool:
        """Return whether an inconclusive report can be ignored when other reports have a result."""
        return False

    def as_asked(self, facts: Facts, names: Collection[str]) -> Facts:
        """Return the facts to pass to a gate expression that reads `names`."""
        return {**self.added_later, **facts}

    def shown(self, facts: Facts) -> Iterator[tuple[str, Json]]:
        """Yield a label and value for each fact to display. Lists are displayed separately."""
        first = [name for name in self.first_facts if name in facts]
        for name in (*first, *sorted(facts.keys() - set(first))):
            yield from self._flatten_fact(name, facts[name])

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the rows of the details table, most severe first."""
        failures = map(as_mapping, as_list(facts["failures"]) if self.lists_failures else ())
        return [Row(str(failure["name"]), str(failure["message"])) for failure in failures]

    def flaws(self, facts: Facts) -> Sequence[ScanFinding]:
        """Return the scanner's findings, most severe first."""
        return ()

    def recover_inventory(self, facts: Facts) -> tuple[Inventory, bool]:
        """Return the inventory entries that stored facts name, and whether those are all."""
        return Inventory(), False

    def _flatten_fact(self, name: str, value: Json) -> Iterator[tuple[str, Json]]:
        if name in self.facts_for_rules:
            return
        if isinstance(value, Mapping):
            for key, child in value.items():
                yield from self._flatten_fact(f"{name}.{key}", child)
        elif not isinstance(value, list):
            yield name.replace("_", " "), value

    def describe_failure(self, facts: Facts, name: str) -> str:
        """Describe the problems that the fact `name` counts, for a gate that allows none.

        Returns a sentence without its period, or an empty string for the default description.
        """
        count = facts.get(name)
        if name not in self.problem_nouns or not isinstance(count, int):
            return ""
        if self.names_flaws:
            names = [flaw.id for flaw in self.flaws(facts) if name in {flaw.severity, "total"}]
        else:
            names = [row.name for row in self.rows(facts)] if name == self.listed_problem else []
        return f"{count} {self.problem_nouns[name][count != 1]}{list_names(names[:count], count)}"

    def remark(self, facts: Facts, names: Collection[str]) -> str:
        """Return a note to show with the result of a gate that reads `names`. Usually empty."""
        return ""


class FallbackKind(Kind):
    """Wraps a minimal `Parser`, or represents a stored kind whose parser is not installed."""

    def __init__(self, kind: str, parser: Parser | None = None) -> None:
        self.kind = kind
        self.version = parser.version if parser else ""
        self.title = kind
        self.report = f"{kind} report"
        self.hint = kind
        self._parser = parser

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Delegate to the wrapped parser."""
        if self._parser is None:
            raise NotImplementedError(f"No parser is installed for kind {self.kind}.")
        return self._parser.parse(stream, limit=limit)


def list_names(names: Sequence[str], total: int, limit: int = _MAX_NAMED) -> str:
    """Return `: a, b, c and 2 more` for the first of `total` problems; empty without names."""
    listed = [name[:_MAX_NAME_LENGTH] for name in names[:limit]]
    more = f" and {total - len(listed)} more" if total > len(listed) else ""
    return f": {', '.join(dict.fromkeys(listed))}{more}" if listed else ""


def get_worst_outcome(reports: Iterable[Parsed]) -> EvidenceOutcome:
    """Return the worst outcome. `error` and `inconclusive` rank worse than `fail`."""
    return min((report.outcome for report in reports), key=_WORST_FIRST.index)


def join_summaries(reports: Iterable[Parsed]) -> str:
    """Join the reports' summaries, omitting duplicates."""
    return " ".join(dict.fromkeys(report.summary for report in reports if report.summary))


def sum_facts(reports: Sequence[Parsed], names: Iterable[str]) -> dict[str, Json]:
    """Return the sum of each named fact across the reports."""
    return {name: _sum_numbers(report.facts.get(name, 0) for report in reports) for name in names}


def sum_shared_facts(reports: Sequence[Parsed], names: Iterable[str]) -> dict[str, Json]:
    """Return the sum of each named fact, omitting facts that any report lacks."""
    shared = [name for name in names if all(name in report.facts for report in reports)]
    return sum_facts(reports, shared)


def get_shared_name(reports: Iterable[Parsed]) -> str:
    """Return the name shared by all reports, or an empty string if the names differ."""
    names = {report.name for report in reports}
    return names.pop() if len(names) == 1 else ""


def as_list(value: Json) -> Sequence[Json]:
    """Return the value if it is a list, otherwise an empty list."""
    return value if isinstance(value, list) else []


def as_mapping(value: Json) -> Facts:
    """Return the value if it is a mapping, otherwise an empty dict."""
    # The dict check almost always decides, and is five times faster than the Mapping check.
    return value if isinstance(value, dict) or isinstance(value, Mapping) else {}  # noqa: SIM101 -- for speed


def _sum_numbers(numbers: Iterable[Json]) -> int | float:
    return round(sum(number for number in numbers if isinstance(number, int | float)), 3)


def _merge_facts(reports: Iterable[Parsed]) -> dict[str, Json]:
    """Merge the reports' facts. Later reports take precedence."""
    facts: dict[str, Json] = {}
    for report in reports:
        facts = _deep_merge(facts, report.facts)
    return facts


def _deep_merge(base: Facts, overrides: Facts) -> dict[str, Json]:
    merged = dict(base)
    for name, value in overrides.items():
        existing = merged.get(name)
        if isinstance(existing, Mapping) and isinstance(value, Mapping):
            merged[name] = _deep_merge(existing, value)
        else:
            merged[name] = value
    return merged
