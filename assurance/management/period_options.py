"""The ``--since`` and ``--until`` options of management commands."""

from argparse import ArgumentParser
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from django.core.management.base import CommandError, OutputWrapper

from common.dates import InvalidDate, parse_utc_time
from common.periods import Period, get_excluded_day_warnings


def add_period_options(parser: ArgumentParser) -> None:
    """Add both options."""
    parser.add_argument("--since", help="start of the period, inclusive (UTC), such as 2026-01-01")
    parser.add_argument("--until", help="end of the period, exclusive (UTC), such as 2026-04-01")


def read_period_options(options: Mapping[str, Any], stderr: OutputWrapper) -> Period:
    """Return the period and print it with its warnings.

    Raises:
        CommandError: a date is invalid or ambiguous, or the period ends before it starts.
    """
    period = Period(*(_parse_option(name, options[name]) for name in Period._fields))
    if period.since and period.until and period.since > period.until:
        raise CommandError("The end of the period must be after its start.")
    for line in filter(None, [period.description, *get_excluded_day_warnings(options["until"])]):
        stderr.write(line, style_func=str)
    return period


def _parse_option(name: str, value: str | None) -> datetime | None:
    try:
        return None if value is None else parse_utc_time(value)
    except InvalidDate as error:
        raise CommandError(f"--{name}: {error}", returncode=2) from None  # as argparse does
