"""The statement in words: everything that a signature covers, member by member."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any

import orjson

from catalog.zones import in_words
from deployments.statement import in_words as target_in_words
from portal.change_requests.filled_in import filled_in
from portal.change_requests.story import Story
from releases.statement import reports_behind

Members = list[tuple[str, str]]


def statement_in_words(story: Story) -> Members:
    """Return ``(what, how it stands in the statement)``; empty before the first evaluation."""
    statement = story.change_request.statement
    return list(_members(statement.document)) if statement else []


def statement_as_json(story: Story) -> str:
    """Return the document itself, indented for reading; what is hashed has no spaces."""
    statement = story.change_request.statement
    if statement is None:
        return ""
    return orjson.dumps(
        statement.document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS
    ).decode()


def _members(document: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    release, environment = document["release"], document["environment"]
    yield (
        "Release",
        f"{release['version']} of {document['project']}, content {release['content_digest']}",
    )
    yield "Environment", f"{environment['name']}, {environment['tier']}"
    yield "How it is reached", target_in_words(document["target"])
    policy = document["policy"]
    yield (
        "Policy",
        f"{policy['name']} version {policy['version']}, {policy['digest']}"
        if policy
        else "none in force",
    )
    for baseline in document.get("baselines", ()):
        yield (
            f"Baseline {baseline['name']}",
            f"version {baseline['version']}, {baseline['digest']}",
        )
    yield "Kind of change", document["kind"]
    yield "Not before", _begins(document["not_before"])
    yield from filled_in(document, besides=("kind", "not_before"))
    if "standard" in document:
        against = " ".join(document["standard"]["against"])
        yield "Standard change", f"no: {against}" if against else "yes, nobody has to sign"
    if "running" in document:  # statements of old do not say it
        yield "What runs there", _running(document["running"])
    for gate in document["gates"]:
        about = f" for {gate['item']}" if gate["item"] else ""
        reports = ", ".join(reports_behind(gate))
        evidence = f", read from {reports}" if reports else ""
        yield f"Gate {gate['gate']}{about}", f"{gate['outcome']}{evidence}"


def _running(running: Iterable[Mapping[str, Any]]) -> str:
    named = [
        f"{each['artifact']} {each['version']}{'' if each.get('certain', True) else ' (not certain)'}"
        for each in running
    ]
    return ", ".join(named) or "nothing of this release"


def _begins(not_before: str | None) -> str:
    return (
        in_words(datetime.fromisoformat(not_before))
        if not_before
        else "as soon as everybody has signed"
    )
