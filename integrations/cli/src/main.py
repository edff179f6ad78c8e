"""Take a build to an environment, from a pipeline: the command line client of Gatehouse.

    gatehouse register IMAGE@sha256:… --report 'reports/*.xml'   tell what was built, and how it was tested
    gatehouse release                                            seal what was registered as one release
    gatehouse request production --wait                          ask for the environment, wait for the verdict

    gatehouse ship production --artifact IMAGE@sha256:… --report report.xml --wait       all of it in one call

Set GATEHOUSE_URL and GATEHOUSE_PROJECT. The token is GATEHOUSE_TOKEN, or none at all where the CI gives its
jobs an identity that the portal trusts. Version, commit, authors and the build's address come from Git and
the CI's own variables. Everything may be run twice.

Exit status: 0 yes · 1 no · 2 wrong use · 3 could not tell · 4 not allowed · 8 still pending.

Needs Python 3.9 or newer and nothing else. One file on purpose: the portal serves it at /cli/gatehouse.
"""

from __future__ import annotations

import argparse
import sys
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import Portal
from integrations.cli.src.arguments import (
    for_every_command,
    of_environment,
    of_finish,
    of_register,
    of_release,
    of_report,
    of_request,
    of_ship,
    of_verify,
    of_wait,
    of_withdraw,
)
from integrations.cli.src.commands import (
    do_check,
    do_doctor,
    do_finish,
    do_register,
    do_release,
    do_report,
    do_request,
    do_ship,
    do_status,
    do_verify,
    do_wait,
    do_withdraw,
)
from integrations.cli.src.errors import NOT_TOLD, Stop
from integrations.cli.src.output import Voice

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


VERSION = "0.3.0"


def parsed(words: Sequence[str] | None) -> argparse.Namespace:
    """Return what the command line says; what it leaves out is empty."""
    parser = argparse.ArgumentParser(
        prog="gatehouse", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--version", action="version", version=f"gatehouse {VERSION}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    every = for_every_command()
    for name, (action, add_words) in COMMANDS.items():
        description = action.__doc__
        one = commands.add_parser(name, parents=[every], help=description, description=description)
        if add_words:
            add_words(one)
    settings = parser.parse_args(words)
    for name, value in vars(settings).items():
        if value is None:
            setattr(settings, name, "")
    return settings


COMMANDS: dict[str, tuple[Callable[[Portal, argparse.Namespace], int], Any]] = {
    "register": (do_register, of_register),
    "report": (do_report, of_report),
    "release": (do_release, of_release),
    "request": (do_request, of_request),
    "ship": (do_ship, of_ship),
    "wait": (do_wait, of_wait),
    "finish": (do_finish, of_finish),
    "check": (do_check, of_environment),
    "verify": (do_verify, of_verify),
    "status": (do_status, of_environment),
    "withdraw": (do_withdraw, of_withdraw),
    "doctor": (do_doctor, None),
}
"""What each command does, and the words it takes."""


def main(words: Sequence[str] | None = None) -> int:
    """Do what the command line says and return the exit status."""
    settings = parsed(words)
    voice = Voice(as_json=settings.output == "json", quiet=settings.quiet)
    try:
        return voice.end(COMMANDS[settings.command][0](Portal(settings, voice), settings))
    except Stop as stop:
        voice.warn(stop.sentence)
        voice.result = {**voice.result, "detail": stop.sentence, **stop.problem}
        return voice.end(stop.status)
    except KeyboardInterrupt:
        voice.warn("Stopped.")
        return voice.end(NOT_TOLD)
    except (OSError, LookupError, TypeError, ValueError) as error:
        # An answer of another shape, a full disk: whatever it is, it is no yes.
        voice.warn(f"Could not tell: {type(error).__name__}: {error}")
        return voice.end(NOT_TOLD)


if __name__ == "__main__":
    sys.exit(main())
