"""Read lines such as ``logged 100``, make that many audited updates and print the elapsed seconds."""

import importlib
import sys
import time
from collections.abc import Callable
from contextlib import nullcontext
from typing import Any

import django

django.setup()

from django.db import models, transaction  # noqa: E402 -- Django has to be set up first

from benchmarks.peers.flat.models import Fields, Plain  # noqa: E402 -- Django has to be set up first

_TRACKED_MODELS = {"logged": "Logged", "kept": "Kept", "followed": "Followed"}
_ROW_COUNT = 100


def build_updater(variant: str) -> Callable[[int], None]:
    """Return a function that updates one row and audits it with the given variant."""
    rows = _rows(_model(variant))
    record_change = _load_recorder() if variant == "recorded" else _record_nothing
    context = _context if variant == "followed" else nullcontext

    def change(number: int) -> None:
        row = rows[number % _ROW_COUNT]
        with context(), transaction.atomic():
            before, row.state = row.state, f"state {number}"
            row.save()
            record_change(row, before)

    return change


def _model(variant: str) -> type[Fields]:
    if variant in _TRACKED_MODELS:
        tracked = importlib.import_module("benchmarks.peers.tracked.models")
        model: type[Fields] = getattr(tracked, _TRACKED_MODELS[variant])
        return model
    return Plain


def _rows(model: type[Fields]) -> list[Any]:
    manager: models.Manager[Any] = model._default_manager
    if not manager.exists():
        rows = [
            model(
                artifact="part", version=f"1.{number}", digest=f"sha256:{number:064x}",
                uri="registry.example.com/service-1/part", commit="0" * 40, state="new",
                repository="https://git.example.com/service-1/part",
                build_url="https://ci.example.com/builds/1",
            )
            for number in range(_ROW_COUNT)
        ]  # fmt: skip
        manager.bulk_create(rows)
    return list(manager.order_by("pk")[:_ROW_COUNT])


def _record_nothing(_row: Fields, _before: str) -> None:
    """Record nothing."""


def _context() -> Any:
    return importlib.import_module("pghistory").context(user="usr_0123456789abcdef0123")


def _load_recorder() -> Callable[[Fields, str], None]:
    """Return a function that records an audit event, as an action does."""
    recorder = importlib.import_module("benchmarks.peers.recorded")
    record_change: Callable[[Fields, str], None] = recorder.keeping()
    return record_change


def main() -> None:
    """Process commands until the end of the input."""
    updaters: dict[str, Callable[[int], None]] = {}
    number = 0
    for line in sys.stdin:
        variant, times = line.split()
        change = (
            updaters.setdefault(variant, build_updater(variant))
            if variant not in updaters
            else updaters[variant]
        )
        started_at = time.perf_counter()
        for _ in range(int(times)):
            number += 1
            change(number)
        print(time.perf_counter() - started_at, flush=True)


if __name__ == "__main__":
    main()
