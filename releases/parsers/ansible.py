"""Runs of Ansible: `ANSIBLE_STDOUT_CALLBACK=ansible.posix.json` (`plugins/callback/json.py`).

Arguments of tasks stand in the file, and with them passwords, so it is not kept.
"""

from collections.abc import Iterator, Sequence
from typing import BinaryIO, Final

from common.canonical import Json
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind, Row, as_list, as_mapping
from releases.parsers.look import Look
from releases.parsers.port import Facts, Parsed
from releases.parsers.preset import Preset
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import number, objects, text

LARGEST: Final = 32 * 1024 * 1024
_LISTED: Final = 50
_COUNTS: Final = ("changed", "failures", "unreachable", "rescued")


class Ansible(Kind):
    """Facts: hosts, changed_hosts, changed, failures, unreachable, rescued, failed_tasks."""

    kind = "ansible"
    version = "1"
    title = "Run of Ansible"
    report = "report of Ansible"
    hint = "Ansible: what a playbook did, or would do"
    facts = {
        "hosts": "hosts that were reached for",
        "changed_hosts": "hosts on which something changed",
        "changed": "tasks that changed something",
        "failures": "tasks that failed",
        "unreachable": "hosts that did not answer",
        "rescued": "failures that the playbook dealt with",
        "failed_tasks": "the first 50, with their host",
    }
    presets = (
        Preset(
            "playbook-ran",
            "The playbook ran on every host",
            "evidence.failures == 0 && evidence.unreachable == 0",
        ),
        Preset("nothing-changes", "The playbook would change nothing", "evidence.changed == 0"),
    )
    first_facts = ("hosts", "changed_hosts", *_COUNTS)
    columns = ("Task", "Host")

    def looks_like(self, look: Look) -> bool:
        """Return whether its callback writes so."""
        return {"plays", "stats"} <= look.members.keys()

    def parse(self, stream: BinaryIO, *, limit: int) -> Parsed:
        """Return what happened on the hosts; raise EvidenceRejected for any other report."""
        members = as_mapping(read_json_of_a_tool(stream, limit=min(limit, LARGEST)))
        if not {"plays", "stats"} <= members.keys():
            raise EvidenceRejected(
                "The report is none of Ansible: run it with ANSIBLE_STDOUT_CALLBACK=ansible.posix.json."
            )
        hosts = list(map(as_mapping, as_mapping(members["stats"]).values()))
        totals = {name: sum(_count(each, name) for each in hosts) for name in _COUNTS}
        facts: dict[str, Json] = {
            "hosts": len(hosts),
            "changed_hosts": sum(_count(each, "changed") > 0 for each in hosts),
            **totals,
            "failed_tasks": list(_failed(members))[:_LISTED],
        }
        outcome, said = _judged(len(hosts), totals)
        name = text(next(objects(members["plays"]), {}), "play", "name")
        return Parsed(
            outcome,
            facts,
            said,
            clip(name, 200),
            holds_secrets=True,
            subjects=list(as_mapping(members["stats"])),
        )

    def rows(self, facts: Facts) -> Sequence[Row]:
        """Return the tasks that failed."""
        return [
            Row(str(each["task"]), str(each["host"]))
            for each in map(as_mapping, as_list(facts["failed_tasks"]))
        ]


def _count(host: Facts, name: str) -> int:
    return int(number(host.get(name)) or 0)


def _failed(members: Facts) -> Iterator[dict[str, Json]]:
    """Yield where it failed; never the messages, in which passwords stand."""
    for play in objects(members.get("plays")):
        for task in objects(play.get("tasks")):
            for host, result in as_mapping(task.get("hosts")).items():
                said = as_mapping(result)
                if said.get("failed") is True or said.get("unreachable") is True:
                    yield {"task": clip(text(task, "task", "name"), 200), "host": clip(host, 200)}


def _judged(hosts: int, totals: dict[str, int]) -> tuple[EvidenceOutcome, str]:
    if not hosts:
        return EvidenceOutcome.INCONCLUSIVE, "The playbook matched no host."
    said = [f"{totals[name]} {name}" for name in _COUNTS if totals[name]]
    sentence = f"{hosts} host{'s'[: hosts > 1]}: {', '.join(said) or 'nothing changed'}."
    is_bad = totals["failures"] or totals["unreachable"]
    return EvidenceOutcome.FAIL if is_bad else EvidenceOutcome.PASS, sentence
