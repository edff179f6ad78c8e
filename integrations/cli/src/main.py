"""The Gatehouse CLI: register builds and request deployments from a CI pipeline.

    gatehouse register IMAGE@sha256:… --report 'reports/*.xml'   register an artifact and its reports
    gatehouse release                                            create a release from the artifacts
    gatehouse request production --wait                          submit a change request and wait

    gatehouse ship production --artifact IMAGE@sha256:… --report report.xml --wait       all three steps

Set GATEHOUSE_URL and GATEHOUSE_PROJECT. Authenticate with GATEHOUSE_TOKEN, or with the CI
system's OIDC token if Gatehouse trusts it. The version, commit, authors and build URL are read
from Git and the CI environment. All commands are safe to repeat.

Exit status: 0 success · 1 failure · 2 usage error · 3 unknown · 4 not permitted · 8 pending.

Requires only Python 3.9 or newer. Gatehouse serves this file at /cli/gatehouse.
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


def parsed(argv: Sequence[str] | None) -> argparse.Namespace:
    """Parse the command line. Omitted options become empty strings."""
    parser = argparse.ArgumentParser(
        prog="gatehouse", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--version", action="version", version=f"gatehouse {VERSION}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    common = for_every_command()
    for name, (handler, add_arguments) in COMMANDS.items():
        description = handler.__doc__
        subparser = commands.add_parser(
            name, parents=[common], help=description, description=description
        )
        if add_arguments:
            add_arguments(subparser)
    args = parser.parse_args(argv)
    for name, value in vars(args).items():
        if value is None:
            setattr(args, name, "")
    return args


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
"""The handler of each command, and the function that adds its arguments."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    args = parsed(argv)
    console = Voice(as_json=args.output == "json", quiet=args.quiet)
    try:
        return console.end(COMMANDS[args.command][0](Portal(args, console), args))
    except Stop as failure:
        console.warn(failure.sentence)
        console.result = {**console.result, "detail": failure.sentence, **failure.problem}
        return console.end(failure.status)
    except KeyboardInterrupt:
        console.warn("Interrupted.")
        return console.end(NOT_TOLD)
    except (OSError, LookupError, TypeError, ValueError) as error:
        # An unexpected response or a full disk must never be reported as success.
        console.warn(f"Unexpected error: {type(error).__name__}: {error}")
        return console.end(NOT_TOLD)


if __name__ == "__main__":
    sys.exit(main())
