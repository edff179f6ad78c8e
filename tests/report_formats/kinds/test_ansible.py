"""Ansible's JSON report marks ignored and rescued tasks as failed, but does not count them."""

import io
import json

from report_formats.kinds.ansible import Ansible
from report_formats.outcomes import EvidenceOutcome

FAILED, UNREACHABLE = {"failed": True}, {"unreachable": True}


def parse(tasks, stats):
    listed = [{"task": {"name": name}, "hosts": hosts} for name, hosts in tasks.items()]
    content = json.dumps({"plays": [{"tasks": listed}], "stats": stats}).encode()
    return Ansible().parse(io.BytesIO(content), limit=len(content))


def test_passing_run_lists_no_failed_tasks():
    parsed = parse(
        {"probe": {"a": FAILED}, "upgrade": {"a": FAILED}, "ping": {"a": UNREACHABLE}},
        {"a": {"ignored": 2, "rescued": 1}},
    )
    assert parsed.outcome == EvidenceOutcome.PASS
    assert parsed.facts["failed_tasks"] == []


def test_failed_run_lists_only_the_counted_failures():
    parsed = parse(
        {"probe": {"a": FAILED, "b": FAILED}, "copy": {"c": UNREACHABLE}, "start": {"b": FAILED}},
        {"a": {"ignored": 1}, "b": {"ignored": 1, "failures": 1}, "c": {"unreachable": 1}},
    )
    assert parsed.facts["failed_tasks"] == [
        {"task": "copy", "host": "c"},
        {"task": "start", "host": "b"},
    ]
    assert parsed.summary == "3 hosts: 1 failure, 1 unreachable."


def test_task_that_failed_on_a_passing_host_is_taken_last():
    parsed = parse(
        {"migrate": {"a": FAILED}, "always clean up": {"a": FAILED, "b": FAILED, "c": FAILED}},
        {"a": {"ignored": 1, "failures": 1}, "b": {"ignored": 1}, "c": {"failures": 1}},
    )
    assert parsed.facts["failed_tasks"] == [
        {"task": "migrate", "host": "a"},
        {"task": "always clean up", "host": "c"},
    ]
