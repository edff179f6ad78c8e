"""Command-line arguments of the subcommands."""

from __future__ import annotations

import argparse
import os
import re
from pathlib import Path

_DURATION = re.compile(r"(\d+)([smhd]?)")
_UNIT_SECONDS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}


def parse_duration(text: str) -> float:
    """Parse a duration such as 90, 30m or 2h into seconds."""
    match = _DURATION.fullmatch(text)
    if match is None:
        raise argparse.ArgumentTypeError(
            f"invalid duration {text!r}; use a value such as 90, 30m or 2h"
        )
    return float(match[1]) * _UNIT_SECONDS[match[2]]


def require_non_empty(value: str) -> str:
    """Reject an empty value, so that an unset variable does not select the default."""
    if not value.strip():
        raise argparse.ArgumentTypeError("the value is empty; check that the variable is set")
    return value


def parse_environment(name: str) -> str:
    """Reject a name that no URL can contain, which would look like an outage."""
    if not re.fullmatch(r"[\w.-]+", require_non_empty(name), re.ASCII):
        raise argparse.ArgumentTypeError(f"{name!r:.80} is not the name of an environment")
    return name


def parse_names(text: str) -> list[str]:
    """Parse names that are separated by commas or white space."""
    return require_non_empty(text.replace(",", " ")).split()


def require_names(text: str) -> str:
    """Reject an empty list. It is split later, because it could be one model's name."""
    parse_names(text)
    return text


def parse_approval_job(job: str) -> str:
    """Reject ``--hold`` outside CircleCI."""
    if not os.environ.get("CIRCLE_WORKFLOW_ID"):
        raise argparse.ArgumentTypeError("approval jobs are only available in CircleCI; use --wait")
    return require_non_empty(job)


def add_string_options(parser: argparse.ArgumentParser, **flags: str) -> None:
    """Add string options that default to environment variables: --since to GATEHOUSE_SINCE."""
    for name, help_text in flags.items():
        default = os.environ.get(f"GATEHOUSE_{name.upper()}") or None
        flag = f"--{name.replace('_', '-')}"
        parser.add_argument(
            flag, type=require_non_empty, default=default, help=help_text, metavar="…"
        )


def build_common_parser() -> argparse.ArgumentParser:
    """Return a parser with the options that all commands share."""
    flags = argparse.ArgumentParser(add_help=False)
    add_string_options(
        flags,
        url="Gatehouse URL",
        project="project slug",
        version="version of this build (default: the tag that CI builds, or else the commit)",
        token_file="file that contains the API token; use - for standard input",
        ca_file="CA certificates (PEM) for verifying the server",
    )
    flags.add_argument(
        "--no-oidc", action="store_true", help="do not sign in with the CI system's OIDC token"
    )
    output = os.environ.get("GATEHOUSE_OUTPUT", "text")
    flags.add_argument("--output", choices=("text", "json"), default=output)
    flags.add_argument("--quiet", action="store_true", help="print only warnings and errors")
    return flags


def read_values_file(path: str) -> tuple[str, str]:
    """Return the path and text of a Helm values file. The server parses it."""
    try:
        content = Path(path).read_bytes()
        is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
        # An empty file is sent too, so that it is rejected instead of ignored.
        return os.path.realpath(path), content.decode("utf-16" if is_utf16 else "utf-8-sig") or "\n"
    except UnicodeDecodeError:
        raise argparse.ArgumentTypeError(f"cannot read {path}; save it as UTF-8") from None
    except OSError as error:
        raise argparse.ArgumentTypeError(f"cannot read {path} ({type(error).__name__})") from None


def add_rerun_options(parser: argparse.ArgumentParser) -> None:
    """Add the options for a build that is already deployed, or outdated."""
    help_text = "deploy the running version again, under a new change request"
    parser.add_argument("--redeploy", action="store_true", help=help_text)
    help_text = "do nothing and exit with 0 if a later build has overtaken or replaced this one"
    parser.add_argument("--no-downgrade", action="store_true", help=help_text)


def add_change_request_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe a change request."""
    parser.add_argument("environment", type=parse_environment)
    add_string_options(
        parser,
        reason="reason for the change, shown to approvers (default: from the notes or commits)",
        not_before="earliest start time, such as 2027-01-10T07:00:00+01:00",
        when="use next_window to start when the next change window opens",
        ticket="key or URL of the related ticket",
        incident="number or URL of the incident that an emergency change fixes",
    )
    help_text = "complete Helm values for the environment (default: keep the deployed values)"
    parser.add_argument("--values", type=read_values_file, help=help_text, metavar="FILE")
    help_text = "commit for the deployment job, if the release has none or several"
    parser.add_argument("--commit", type=require_non_empty, help=help_text, metavar="HASH")
    kinds = ("promotion", "rollback", "emergency")
    parser.add_argument("--change-kind", choices=kinds, default="promotion")
    add_rerun_options(parser)
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument("--wait", action="store_true", help="wait for the verdict")
    help_text = "for a target with a trigger: wait only for the gates, and say what happens next"
    exclusive.add_argument("--detach", action="store_true", help=help_text)
    help_text = "name of the next CircleCI approval job, which Gatehouse will approve"
    exclusive.add_argument("--hold", type=parse_approval_job, help=help_text, metavar="JOB")


RUN_HELP = "ID of the pipeline run that uses the approval (default: from the CI system)"


def add_wait_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that control waiting for a verdict."""
    wait_targets = ("deployed", "approved", "queued", "clearance")
    help_text = (
        "use clearance if this pipeline deploys, or queued before gatehouse deploy: approved is "
        "also true during a freeze"
    )
    parser.add_argument(
        "--for", dest="wait_for", choices=wait_targets, default="deployed", help=help_text
    )
    add_string_options(parser, run=RUN_HELP)
    parser.add_argument(
        "--timeout",
        type=parse_duration,
        default=3600.0,
        help="maximum wait, such as 90, 30m or 2h (default: 1h)",
    )
    blocks_help = "keep waiting while a gate fails, for example until another job uploads a report"
    parser.add_argument("--through-blocks", action="store_true", help=blocks_help)
    add_string_options(parser, dotenv="dotenv file to append the change request number to")


def add_request_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``request``."""
    add_change_request_options(parser)
    add_wait_options(parser)


def add_rollback_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``rollback``."""
    parser.add_argument("environment", type=parse_environment)
    help_text = "reason for the rollback, shown to approvers"
    parser.add_argument("--reason", type=require_non_empty, required=True, help=help_text)
    help_text = (
        "release version or request, such as CR-12, to return to (default: the last good state)"
    )
    parser.add_argument("--to", type=require_non_empty, metavar="STATE", help=help_text)
    help_text = "also roll back the other production environments that have the bad release"
    parser.add_argument("--everywhere", action="store_true", help=help_text)
    parser.add_argument("--wait", action="store_true", help="wait for the verdict")
    parser.set_defaults(hold="")
    add_wait_options(parser)


def add_wait_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``wait``."""
    parser.add_argument("change_request", type=require_non_empty, nargs="?", metavar="CR-42")
    add_wait_options(parser)


def add_finish_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of finish."""
    parser.add_argument("environment", type=parse_environment)
    parser.add_argument("--result", choices=("succeeded", "failed"), required=True)
    add_string_options(parser, comment="details, such as why it failed", run=RUN_HELP)


def add_stop_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``stop``."""
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    parser.add_argument(
        "--reason", type=require_non_empty, required=True, help="reason for stopping"
    )
    help_text = "end the deployment now, because nothing will report its result"
    parser.add_argument("--lost", action="store_true", help=help_text)


def add_unpin_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``unpin``."""
    add_environment_argument(parser)
    parser.add_argument(
        "--reason", type=require_non_empty, required=True, help="reason for unpinning"
    )


def add_withdraw_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``withdraw``."""
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    add_string_options(parser, comment="reason for withdrawing")


def add_environment_argument(parser: argparse.ArgumentParser) -> None:
    """Add the positional environment argument."""
    parser.add_argument("environment", type=parse_environment)
