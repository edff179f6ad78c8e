"""Command-line arguments of the subcommands."""

from __future__ import annotations

import argparse
import os
import re
from typing import Any

_TIME = re.compile(r"(\d+)([smhd]?)")
_SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


def duration(text: str) -> float:
    """Return the seconds of 90, 30m or 2h."""
    found = _TIME.fullmatch(text)
    if found is None:
        raise argparse.ArgumentTypeError(f"{text!r} is no time. Write 90, 30m or 2h.")
    return float(found[1]) * _SECONDS[found[2]]


class InOrder(argparse.Action):
    """Keeps flags in the order in which they came: a report is about the artifact before it."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        """Note one."""
        namespace.things = [*(namespace.things or ()), (self.option_strings[0], values)]


def given(value: str) -> str:
    """Refuse an empty value: a variable that is not set must not mean the default."""
    if not value.strip():
        raise argparse.ArgumentTypeError("it is empty; is the variable set?")
    return value


def approval_job(job: str) -> str:
    """Refuse to leave a job on hold where there is none."""
    if not os.environ.get("CIRCLE_WORKFLOW_ID"):
        raise argparse.ArgumentTypeError("only CircleCI has approval jobs. Use --wait.")
    return given(job)


def texts(parser: argparse.ArgumentParser, **flags: str) -> None:
    """Add flags that take a text; each may be a variable too: --since is GATEHOUSE_SINCE."""
    for name, help_text in flags.items():
        default = os.environ.get(f"GATEHOUSE_{name.upper()}") or None
        flag = f"--{name.replace('_', '-')}"
        parser.add_argument(flag, type=given, default=default, help=help_text, metavar="…")


def for_every_command() -> argparse.ArgumentParser:
    """Return the flags that all commands take."""
    flags = argparse.ArgumentParser(add_help=False)
    texts(
        flags,
        url="where the portal is",
        project="the project's short name",
        version="of this build; the tag that is built, or else the commit",
        token_file="holds the token; - is standard input",
        ca_file="certificates (PEM) under which the portal is believed",
    )
    flags.add_argument("--no-oidc", action="store_true", help="do not sign in by the CI's word")
    output = os.environ.get("GATEHOUSE_OUTPUT", "text")
    flags.add_argument("--output", choices=("text", "json"), default=output)
    flags.add_argument("--quiet", action="store_true", help="print problems only")
    return flags


def about_artifacts(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about something that was built."""
    texts(
        parser,
        name="of the artifact, where it is not that of the image or the file",
        kind="image, model, dataset, package, chart or file",
        since="the last release, as a tag or commit: authors are counted from there",
    )


def about_reports(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about a report."""
    texts(
        parser,
        report_name="the job or check that the report is of",
        report_kind="of the report; the portal finds it out",
    )


def about_requests(parser: argparse.ArgumentParser) -> None:
    """Add what can be said when one asks for an environment."""
    parser.add_argument("environment", type=given)
    texts(
        parser,
        reason="what it is for; people decide by it",
        not_before="when to begin at the earliest, as 2027-01-10T07:00:00+01:00",
        when="next_window, to begin when the next change window opens",
        ticket="key or address of the ticket that asks for it",
        incident="number or address of the incident that an emergency change mends",
    )
    kinds = ("promotion", "rollback", "emergency")
    parser.add_argument("--change-kind", choices=kinds, default="promotion")
    either = parser.add_mutually_exclusive_group()
    either.add_argument("--wait", action="store_true", help="wait for the verdict")
    help_text = "the approval job of CircleCI behind this one; Gatehouse approves it"
    either.add_argument("--hold", type=approval_job, help=help_text, metavar="JOB")


RUN_HELP = "id of this pipeline run, which uses up the approval; default: the CI's own"


def about_waiting(parser: argparse.ArgumentParser) -> None:
    """Add what can be said about the wait for a verdict."""
    ends = ("deployed", "approved", "clearance")
    help_text = "use clearance if this pipeline deploys: approved is also true during a freeze"
    parser.add_argument("--for", dest="wait_for", choices=ends, default="deployed", help=help_text)
    texts(parser, run=RUN_HELP)
    parser.add_argument("--timeout", type=duration, default=3600.0, help="90, 30m or 2h; 1h")
    more = "go on waiting while a gate blocks, such as for a report of another job"
    parser.add_argument("--through-blocks", action="store_true", help=more)
    texts(parser, dotenv="a file to leave the change request's number in")


def of_register(parser: argparse.ArgumentParser) -> None:
    """Add the words of register."""
    parser.add_argument("what", type=given, metavar="IMAGE@DIGEST|FILE")
    parser.add_argument("--report", type=given, action="append", metavar="FILE", help="about it")
    about_artifacts(parser)
    about_reports(parser)


def of_report(parser: argparse.ArgumentParser) -> None:
    """Add the words of report."""
    parser.add_argument("files", type=given, nargs="+", metavar="FILE")
    texts(parser, artifact="what it is about, where there are several")
    about_reports(parser)


def of_release(parser: argparse.ArgumentParser) -> None:
    """Add the words of release."""
    help_text = "one that is in it; all that are registered as this version, when left out"
    parser.add_argument("--artifact", type=given, action="append", metavar="NAME", help=help_text)
    texts(parser, notes_file="what is new in it")


def of_request(parser: argparse.ArgumentParser) -> None:
    """Add the words of request."""
    about_requests(parser)
    about_waiting(parser)


def of_ship(parser: argparse.ArgumentParser) -> None:
    """Add the words of ship."""
    what: dict[str, Any] = {"action": InOrder, "type": given, "dest": "things"}
    parser.add_argument("--artifact", metavar="IMAGE@DIGEST|FILE", help="once for each", **what)
    parser.add_argument("--report", metavar="FILE", help="about the artifact before it", **what)
    texts(parser, since="the last release, as a tag or commit: authors are counted from there")
    parser.set_defaults(name="", kind="")
    about_reports(parser)
    of_request(parser)


def of_wait(parser: argparse.ArgumentParser) -> None:
    """Add the words of wait."""
    parser.add_argument("change_request", type=given, nargs="?", metavar="CR-42")
    about_waiting(parser)


def of_finish(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of finish."""
    parser.add_argument("environment", type=given)
    parser.add_argument("--result", choices=("succeeded", "failed"), required=True)
    texts(parser, comment="details, such as why it failed", run=RUN_HELP)


def of_verify(parser: argparse.ArgumentParser) -> None:
    """Add the words of verify."""
    parser.add_argument("what", type=given, metavar="IMAGE@DIGEST|FILE")
    parser.add_argument("--environment", type=given, required=True)
    about_artifacts(parser)


def of_withdraw(parser: argparse.ArgumentParser) -> None:
    """Add the words of withdraw."""
    parser.add_argument("change_request", type=given, metavar="CR-42")
    texts(parser, comment="why")


def of_environment(parser: argparse.ArgumentParser) -> None:
    """Add the words of what is asked about an environment."""
    parser.add_argument("environment", type=given)
