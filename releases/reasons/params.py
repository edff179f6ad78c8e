"""The parameters of reasons and gate results. The API returns them, so their names are stable."""

from collections.abc import Sequence
from typing import TypedDict


class GateParams(TypedDict, total=False):
    """What code needs to know about a gate's message."""

    accepts_other_branch: bool
    confirmation: int
    """The ID of the pending confirmation that would let the gate trust a report."""
    has_agent_commits: bool
    has_ignored_vex: bool
    is_exempt: bool
    pull_requests: Sequence[str]
    review_problem: str
    """Why a code review was not accepted."""
    unvouched: int
    """The ID of a model version that lacks a voucher."""


class _MessageValues(TypedDict, total=False):
    """Only templates use these. Each is stored as a number, as text, or as a list of them."""

    act: object
    aliases: object
    artifact: object
    artifacts: object
    attempts: object
    attributes: object
    baseline: object
    cause: object
    causes: object
    champion: object
    champion_datasets: object
    change: object
    changes: object
    command: object
    commit: object
    commits: object
    datasets: object
    date: object
    deployed: object
    due: object
    earlier: object
    environment: object
    error: object
    facts: object
    files: object
    finding: object
    findings: object
    gates: object
    hours: object
    keys: object
    kind: object
    limit: object
    message: object
    method: object
    metric: object
    metrics: object
    model: object
    name: object
    newer: object
    note: object
    other: object
    others: object
    overdue: object
    parts: object
    patterns: object
    problem: object
    rating: object
    registry: object
    release: object
    report: object
    request: object
    result: object
    roles: object
    rules: object
    severities: object
    since: object
    source: object
    start: object
    state: object
    status: object
    subject: object
    system: object
    text: object
    ticket: object
    tier: object
    time: object
    title: object
    until: object
    value: object
    version: object
    versions: object
    warning: object
    when: object
    windows: object


class ReasonParams(GateParams, _MessageValues, total=False):
    """Personal data goes only in ``users``, ``quote`` and ``detail``, which erasure handles."""

    users: Sequence[str]
    users_can_act: bool
    """Whether ``users`` can take the next step, besides the code's actor."""
    quote: str
    detail: str
    count: int

    # What it is about
    artifact_version: int | None
    build_url: str
    change_request: int | None
    comment: int
    confirmations: Sequence[int]
    gate: str
    quarantine: int
    train: str
    waiver: int

    # Risks
    is_deployed: bool
    is_summary: bool
    """Whether other risks name the report's findings."""
    named_ids: Sequence[str]

    # Awaited decisions
    rule: str
    given: int
    required: int
    needs_two_people: bool
    finding_ids: Sequence[str]
    can_complete: Sequence[int]
    """The IDs of the users whose acceptance alone is enough."""
