"""500, then 2,000 pipelines in ``gatehouse wait``: their delay after the approval, and their cost."""

import argparse
import random
import resource
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from itertools import cycle, islice
from typing import Final

from benchmarks.client import Measurement
from benchmarks.company.load import (
    generate_open_load,
    get_cpu_seconds,
    start_company,
    wait_for_worker,
)
from benchmarks.company.people import Service
from benchmarks.company.traffic import PAGES, Call, Traffic
from benchmarks.context import BenchmarkContext
from benchmarks.data import run_sql
from benchmarks.machine import DATABASE, Machine
from benchmarks.report import Row
from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.output import Console
from integrations.cli.src.verdicts import LONG_POLL_SECONDS, wait_for_verdict
from releases.actions.create_policy import create_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from tests import factories

_WAITERS, _CROWD_FACTOR, _OPEN_FILES, _SETTLE_SECONDS = 500, 4, 8192, 3
_MAX_DELAY_SECONDS, _MAX_CROWDED_DELAY_SECONDS, _MAX_SLOWDOWN, _MAX_CORES = 2, 5, 1.5, 0.1
_MEASURED_SECONDS: Final = 2 * LONG_POLL_SECONDS
"""Whole poll periods, so that every pipeline renews its poll equally often."""
_MODES: Final = ("approved", "clearance")
_APPROVALS_PER_SECOND, _PAGES_PER_SECOND = 6, 20
_POLICY: Final = {
    "schema": "gatehouse.policy/v1",
    "gates": [],
    "approvals": [{"name": "security", "roles": ["security"], "required": 1}],
    "separation_of_duties": {"unknown_authors": "allow"},
}


@dataclass(frozen=True)
class _Pipeline:
    service: Service
    mode: str
    number: int
    statement_digest: str


_Exit = tuple[_Pipeline, Future[float]]


def measure(context: BenchmarkContext) -> Iterator[Row]:
    """Half of the pipelines wait for the approval and half for clearance, each in its own project.

    After some are approved, further jobs wait for the other requests, until four times as many wait.
    """
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(_OPEN_FILES, hard_limit), hard_limit))
    company, port = start_company(context.machine)
    pipelines = _submit_changes(context.machine, company.services[:_WAITERS], port)
    wait_for_worker(context.machine)
    traffic = Traffic(company, port)
    _measure_pages(traffic, 3 * context.seconds)  # warm up
    idle = _measure_pages(traffic, 15 * context.seconds)
    random.shuffle(pipelines)
    split, crowd = len(pipelines) * 2 // 5, len(pipelines) * _CROWD_FACTOR
    early, late = pipelines[:split], pipelines[split:]
    further = [replace(each, mode="approved") for each in islice(cycle(late), crowd - len(late))]
    with ThreadPoolExecutor(crowd) as jobs:
        exits = _start(jobs, pipelines, port)
        time.sleep(_SETTLE_SECONDS)
        cpu_before = get_cpu_seconds()
        time.sleep(_MEASURED_SECONDS)
        cores = (get_cpu_seconds() - cpu_before) / _MEASURED_SECONDS
        busy = _measure_pages(traffic, 15 * context.seconds)
        first = _measure_delays(early, exits[:split], port)
        exits += _start(jobs, further, port)
        crowded = _measure_pages(traffic, 15 * context.seconds)
        second = _measure_delays(late, exits[split:], port)
    label = f"{len(pipelines)} waiting pipelines"
    yield from _report(label, first, idle, busy, max_delay=_MAX_DELAY_SECONDS)
    yield Row(f"{label}: cores in use", "", f"{cores:.2f}", cores, at_most=_MAX_CORES)
    label = f"{crowd:,} waiting pipelines"
    yield from _report(label, second, idle, crowded, max_delay=_MAX_CROWDED_DELAY_SECONDS)


def _start(jobs: ThreadPoolExecutor, pipelines: list[_Pipeline], port: int) -> list[_Exit]:
    """Start the pipelines over the length of one poll, so that they renew their polls evenly."""
    per_second = len(pipelines) / LONG_POLL_SECONDS
    return [(each, jobs.submit(_wait, each, port)) for each in _pace(pipelines, per_second)]


def _measure_delays(
    pipelines: list[_Pipeline], exits: list[_Exit], port: int
) -> dict[str, Measurement]:
    """Approve the requests, and return the times from approval to exit by mode."""
    with ThreadPoolExecutor(8) as approvers:
        approvals = {
            each.number: approvers.submit(_approve, each, port)
            for each in _pace(pipelines, _APPROVALS_PER_SECOND)
        }
    delays: dict[str, Measurement] = defaultdict(Measurement)
    for each, exit_time in exits:
        delays[each.mode].latencies.append(exit_time.result() - approvals[each.number].result())
    return delays


def _report(
    label: str,
    delays: dict[str, Measurement],
    idle: Measurement,
    busy: Measurement,
    *,
    max_delay: float,
) -> Iterator[Row]:
    for mode, delay in sorted(delays.items()):
        yield Row(
            f"{label}: approval → exit of --for {mode}, slowest in seconds", "",
            f"p50 {delay.percentile(50):.1f} s, max {delay.percentile(100):.1f} s",
            delay.percentile(100), at_most=max_delay,
        )  # fmt: skip
    for percent in (50, 95):
        before, during = idle.percentile(percent), busy.percentile(percent)
        yield Row(
            f"{label}: page p{percent} / idle", f"{before * 1000:.1f} ms", f"{during * 1000:.1f} ms",
            during / before, at_most=_MAX_SLOWDOWN,
        )  # fmt: skip


def _submit_changes(machine: Machine, services: list[Service], port: int) -> list[_Pipeline]:
    """Submit a new release of each project to production, where it needs one approval."""
    admin = factories.admin()
    policy = create_policy(name="one-approval", title="One approval", by=admin)
    version = publish_policy(save_policy_version(policy, document=_POLICY, by=admin), by=admin)
    with machine.postgres.superuser(DATABASE) as superuser:
        run_sql(superuser, "company/production_policy.sql", version=version.pk)
    with ThreadPoolExecutor(4) as pool:
        modes = [_MODES[index % len(_MODES)] for index in range(len(services))]
        return list(pool.map(partial(_submit, port=port), services, modes))


def _submit(service: Service, mode: str, *, port: int) -> _Pipeline:
    project = f"projects/{service.project.slug}/"
    digest = factories.digest(project)
    build = {"artifact": "api", "kind": "image", "version": "waiting", "digest": digest}
    build["uri"] = "registry.example.com/api"
    version = Call("register", service.ci, f"{project}artifact-versions/", build).send(port)
    contents = {"version": "waiting", "artifact_versions": [version["id"]]}
    release = Call("create a release", service.ci, f"{project}releases/", contents).send(port)
    body = {"release": release["id"], "environment": "production", "reason": "Weekly release"}
    request = Call("submit", service.ci, f"{project}change-requests/", body).send(port)
    return _Pipeline(service, mode, request["number"], request["statement_digest"])


def _pace(pipelines: list[_Pipeline], per_second: float) -> Iterator[_Pipeline]:
    for pipeline in pipelines:
        yield pipeline
        time.sleep(1 / per_second)


def _measure_pages(traffic: Traffic, seconds: float) -> Measurement:
    weights = {name: percent for name, (percent, _) in PAGES.items()}
    results = generate_open_load(traffic.send, weights, rate=_PAGES_PER_SECOND, seconds=seconds)
    return Measurement(seconds, [each for result in results.values() for each in result.latencies])


def _wait(pipeline: _Pipeline, port: int) -> float:
    """Run the CLI's wait function and return the time at which it succeeded."""
    args = argparse.Namespace(
        url=f"http://127.0.0.1:{port}", ca_file="", project="", token_file="", no_oidc=True,
        wait_for=pipeline.mode, timeout=600, through_blocks=False, run=f"run-{pipeline.number}",
    )  # fmt: skip
    client = ApiClient(args, Console(as_json=False, quiet=True))
    client.authenticator.static_token = pipeline.service.ci.token
    if status := wait_for_verdict(client, pipeline.number, args):
        raise RuntimeError(f"The wait ended with status {status}: {client.console.result}")
    return time.monotonic()


def _approve(pipeline: _Pipeline, port: int) -> float:
    """Approve the request and return the time just before the approval was sent."""
    sent_at, reviewer = time.monotonic(), pipeline.service.members["security"][0]
    path = f"change-requests/{pipeline.number}/approve/"
    Call("approve", reviewer, path, {"statement_digest": pipeline.statement_digest}).send(port)
    return sent_at
