"""Parser for Ansible runs recorded with `ANSIBLE_STDOUT_CALLBACK=ansible.posix.json`.

The report contains task arguments, which can include passwords, so the file is not stored. Format
source: `plugins/callback/json.py`.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import BinaryIO, Final, NamedTuple

from common.canonical import Json
from report_formats.errors import EvidenceRejected
from report_formats.gate_presets import Preset
from report_formats.kind import AdverseFact, Kind, Row, as_list, as_mapping
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.json_values import get_text, iter_objects, to_float
from report_formats.parsing.strict_json import read_tool_json
from report_formats.port import Facts, Parsed
from report_formats.sniffing import ReportPreview

MAX_REPORT_BYTES: Final = 32 * 1024 * 1024
_MAX_FAILED_TASKS: Final = 50
_COUNT_FACTS: Final = ("changed", "failures", "unreachable", "rescued")


class Ansible(Kind):
    """The `ansible` evidence kind: host and task counts of a playbook run."""

    kind = "ansible"
    version = "2"
    title = "Ansible run"
    report = "Ansible report"
    hint = "Ansible: results of a playbook run or check"
    facts = {
        "hosts": "number of targeted hosts",
        "changed_hosts": "number of hosts with changes",
        "changed": "number of tasks that made changes",
        "failures": "number of failed tasks",
        "unreachable": "number of unreachable hosts",
        "rescued": "number of failures handled by a rescue block",
        "failed_tasks": "the first 50 failed tasks, with their hosts",
    }
    problem_nouns = {
        "failures": ("failed task", "failed tasks"),
        "unreachable": ("unreachable host", "unreachable hosts"),
        "changed": ("task made changes", "tasks made changes"),
    }
    listed_problem = "failures"
    next_step = "Fix the playbook"
    presets = (
        Preset(
            "playbook-ran",
            "The playbook succeeded on every host",
            "evidence.failures == 0 && evidence.unreachable == 0",
        ),
        Preset("nothing-changes", "The playbook makes no changes", "evidence.changed == 0"),
    )
    first_facts = ("hosts", "changed_hosts", *_COUNT_FACTS)
    columns = ("Task", "Host")
    adverse_facts = (AdverseFact("rescued", "Failed tasks that were rescued"),)

    def looks_like(self, look: ReportPreview) -> bool:
        return {"plays", "stats"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        report = as_mapping(read_tool_json(stream, limit=min(limit, MAX_REPORT_BYTES)))
        if not {"plays", "stats"} <= report.keys():
            raise EvidenceRejected(
                "The file is not an Ansible JSON report. Run Ansible with "
                "ANSIBLE_STDOUT_CALLBACK=ansible.posix.json."
            )
        hosts = list(map(as_mapping, as_mapping(report["stats"]).values()))
        totals = {name: sum(_get_count(host, name) for host in hosts) for name in _COUNT_FACTS}
        facts: dict[str, Json] = {
            "hosts": len(hosts),
            "changed_hosts": sum(_get_count(host, "changed") > 0 for host in hosts),
            **totals,
            "failed_tasks": _list_failed_tasks(report)[:_MAX_FAILED_TASKS],
        }
        outcome, summary = _evaluate_outcome(len(hosts), totals)
        name = get_text(next(iter_objects(report["plays"]), {}), "play", "name")
        return Parsed(
            outcome,
            facts,
            summary,
            truncate_line(name, 200),
            holds_secrets=True,
            subjects=list(as_mapping(report["stats"])),
        )

    def rows(self, facts: Facts) -> Sequence[Row]:
        return [
            Row(str(failure["task"]), str(failure["host"]))
            for failure in map(as_mapping, as_list(facts["failed_tasks"]))
        ]


class _Error(NamedTuple):
    """A task's error on a host. ``count_name`` names the host's count that would include it."""

    position: int
    task: str
    host: str
    count_name: str


def _get_count(host: Facts, name: str) -> int:
    return int(to_float(host.get(name)) or 0)


def _list_failed_tasks(report: Facts) -> list[Json]:
    """Return the task and host of each failure that was neither ignored nor rescued.

    The report marks ignored and rescued tasks as failed too, and only leaves them out of the host's
    counts. A task was probably one of those if it also failed on a host that passed. Of the others, take
    the host's last ones, because only `always` tasks run after a real failure.
    Messages are omitted because they can contain passwords.
    """
    remaining: Counter[tuple[str, str]] = Counter()
    for host, counts in as_mapping(report["stats"]).items():
        for name in ("failures", "unreachable"):
            remaining[host, name] = _get_count(as_mapping(counts), name)
    errors = list(_iter_errors(report))
    tolerated = {error.position for error in errors if not remaining[error.host, error.count_name]}
    counted = []
    for error in sorted(errors, key=lambda error: (error.position in tolerated, -error.position)):
        if remaining[error.host, error.count_name] > 0:
            remaining[error.host, error.count_name] -= 1
            counted.append(error)
    return [
        {"task": truncate_line(error.task, 200), "host": truncate_line(error.host, 200)}
        for error in sorted(counted, key=attrgetter("position"))
    ]


def _iter_errors(report: Facts) -> Iterator[_Error]:
    plays = iter_objects(report.get("plays"))
    tasks = (task for play in plays for task in iter_objects(play.get("tasks")))
    for position, task in enumerate(tasks):
        title = get_text(task, "task", "name")
        for host, result in as_mapping(task.get("hosts")).items():
            if as_mapping(result).get("unreachable") is True:
                yield _Error(position, title, host, "unreachable")
            elif as_mapping(result).get("failed") is True:
                yield _Error(position, title, host, "failures")


def _evaluate_outcome(hosts: int, totals: dict[str, int]) -> tuple[EvidenceOutcome, str]:
    if not hosts:
        return EvidenceOutcome.INCONCLUSIVE, "The playbook matched no hosts."
    parts = [_format_count(name, totals[name]) for name in _COUNT_FACTS if totals[name]]
    summary = f"{hosts} host{'s'[: hosts > 1]}: {', '.join(parts) or 'nothing changed'}."
    has_failures = totals["failures"] or totals["unreachable"]
    return EvidenceOutcome.FAIL if has_failures else EvidenceOutcome.PASS, summary


def _format_count(name: str, count: int) -> str:
    if name == "failures" and count == 1:
        return "1 failure"
    return f"{count} {name}"
