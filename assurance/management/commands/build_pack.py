"""``manage.py build_pack --project payments --output pack.zip``: build an evidence pack now."""

import shutil
import time
from argparse import ArgumentParser
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from django.contrib.auth import get_user_model
from django.core.management.base import BaseCommand, CommandError

from assurance.packs.build import build
from assurance.packs.download import download
from assurance.packs.errors import PackRefused
from assurance.packs.models import Pack, PackState
from assurance.packs.request import request_pack
from assurance.packs.scope import USUAL_SAMPLES, Mode, Scope
from audit.origin import Origin, coming_from
from audit.the_log import the_watcher

_PATIENCE: Final = 60.0
"""Seconds to wait for a signed checkpoint that covers the request."""


class Command(BaseCommand):
    """Exits with status 0 if the file was written, and otherwise with 1 and an error message."""

    help = "Build an evidence pack. The pack and its audit events are the same as from the web UI."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "--output", required=True, type=Path, help="path of the ZIP file to write"
        )
        parser.add_argument("--project", help="limit to this project slug")
        parser.add_argument("--environment", help="limit to this environment")
        parser.add_argument("--change-request", type=_number, action="append", metavar="CR-12")
        parser.add_argument(
            "--since", type=_moment, help="start of the period, inclusive (UTC), such as 2026-01-01"
        )
        parser.add_argument(
            "--until", type=_moment, help="end of the period, exclusive (UTC), such as 2026-04-01"
        )
        parser.add_argument(
            "--control", help="include this control's check results, such as soc2/CC8.1"
        )
        parser.add_argument(
            "--full", action="store_true", help="include every entry of the audit log"
        )
        parser.add_argument(
            "--samples", type=int, default=USUAL_SAMPLES, help="number of changes to sample"
        )
        parser.add_argument("--sample", type=_number, action="append", metavar="CR-12")
        parser.add_argument("--purpose", default="")
        parser.add_argument("--as", dest="username", help="run as this user")

    def handle(self, *args: Any, **options: Any) -> None:
        by = self._account(options["username"])
        with coming_from(Origin("command")):
            try:
                pack = self._built(request_pack(_scope(options), by=by))
            except PackRefused as error:
                raise CommandError(error.sentence) from error
            if pack.state != PackState.READY:
                raise CommandError(pack.reason)
            try:
                with download(pack, by=by) as stream, options["output"].open("wb") as out:
                    shutil.copyfileobj(stream, out, 1 << 20)
            except OSError as error:
                raise CommandError(
                    f"Built {pack} but could not write the file: {error}. Download it from the "
                    "Evidence packs page."
                ) from error
        self.stdout.write(f"{pack.sha256}  {options['output']}")

    @staticmethod
    def _account(username: str | None) -> Any:
        if username is None:
            return the_watcher()
        account = get_user_model().objects.filter(username=username).first()
        if account is None:
            raise CommandError(f"User {username!r:.80} does not exist.")
        return account

    def _built(self, pack: Pack) -> Pack:
        """Build the pack in this process, or wait if a worker claimed it first."""
        deadline = time.monotonic() + _PATIENCE
        while not pack.is_finished:
            build(pack.pk, worker="build_pack")
            pack.refresh_from_db()
            if pack.state == PackState.WAITING and time.monotonic() > deadline:
                raise CommandError(
                    f"{pack.reason} A worker will continue building {pack} in the background."
                )
            if not pack.is_finished:
                time.sleep(0.5)
        return pack


def _scope(options: dict[str, Any]) -> Scope:
    selected, sampled = options["change_request"], options["sample"]
    return Scope(
        project=options["project"],
        environment=options["environment"],
        change_requests=tuple(selected) if selected else None,
        since=options["since"],
        until=options["until"],
        control=options["control"],
        mode=Mode.FULL if options["full"] else Mode.PART,
        samples=options["samples"],
        sampled=tuple(sampled) if sampled else None,
        purpose=options["purpose"],
    )


def _number(text: str) -> int:
    return int(text.upper().removeprefix("CR-"))


def _moment(text: str) -> datetime:
    parsed = datetime.fromisoformat(text)
    return parsed if parsed.tzinfo else parsed.replace(tzinfo=UTC)
