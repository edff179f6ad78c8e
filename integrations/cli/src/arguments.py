"""Command-line arguments of the subcommands."""

from __future__ import annotations

import argparse
import os
import re
from pathlib import Path
from typing import Any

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


class OrderedAppendAction(argparse.Action):
    """Collects options in order, because each report belongs to the preceding artifact."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        """Append the option and its value."""
        namespace.ordered_options = [
            *(namespace.ordered_options or ()),
            (self.option_strings[0], values),
        ]


def require_non_empty(value: str) -> str:
    """Reject an empty value, so that an unset variable does not select the default."""
    if not value.strip():
        raise argparse.ArgumentTypeError("the value is empty; check that the variable is set")
    return value


def parse_names(text: str) -> list[str]:
    """Parse names that are separated by commas or white space."""
    return require_non_empty(text.replace(",", " ")).split()


def require_names(text: str) -> str:
    """Reject an empty list. It is split later, because it could be one model's name."""
    parse_names(text)
    return text


def parse_model_reference(text: str) -> tuple[str, str]:
    """Parse NAME/N or models:/NAME/N into the name and the number."""
    match = re.fullmatch(r"(?:models:/|prompts:/)?(.+)/([1-9][0-9]{0,8})", text)
    if match is None:
        raise argparse.ArgumentTypeError(
            f"invalid model {text!r}; use its name and version number, such as credit-risk/3"
        )
    return match[1], match[2]


def add_model_option(parser: argparse.ArgumentParser) -> None:
    """Add the option that names a version in a model registry."""
    parser.add_argument(
        "--model",
        type=parse_model_reference,
        action="append",
        metavar="NAME/N",
        help="model or prompt to include, by its name and version in the registry; waits for the "
        "import; can be repeated. One model alone needs no --version",
    )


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


def add_artifact_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe an artifact."""
    add_string_options(
        parser,
        name="artifact name (default: the image or file name)",
        kind="image, model, prompt, hosted_model, dataset, package, chart or file",
        bake_target="target to use from a docker buildx bake metadata file (default: all)",
        since="for a first version: the tag or commit that runs today",
    )


def add_report_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe a report."""
    add_string_options(
        parser,
        report_name="name of the job or check that produced the report",
        report_kind="report type (default: detected automatically)",
    )
    parser.set_defaults(replaces=[])


def read_values_file(path: str) -> str:
    """Return the text of a Helm values file. The server parses it."""
    try:
        content = Path(path).read_bytes()
        is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
        # An empty file is sent too, so that it is rejected instead of ignored.
        return content.decode("utf-16" if is_utf16 else "utf-8-sig") or "\n"
    except UnicodeDecodeError:
        raise argparse.ArgumentTypeError(f"cannot read {path}; save it as UTF-8") from None
    except OSError as error:
        raise argparse.ArgumentTypeError(f"cannot read {path} ({type(error).__name__})") from None


def add_change_request_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that describe a change request."""
    parser.add_argument("environment", type=require_non_empty)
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
    kinds = ("promotion", "rollback", "emergency")
    parser.add_argument("--change-kind", choices=kinds, default="promotion")
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument("--wait", action="store_true", help="wait for the verdict")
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


def add_register_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``register``."""
    parser.add_argument("reference", type=require_non_empty, metavar="IMAGE@DIGEST|IMAGE:TAG|FILE")
    parser.add_argument(
        "--attachments",
        action="store_true",
        help="import the SBOMs, signatures and provenance attached to the image (default for a tag)",
    )
    parser.add_argument(
        "--report",
        type=require_non_empty,
        action="append",
        metavar="FILE",
        help="report to upload for the artifact",
    )
    parser.add_argument(
        "--model-config", metavar="FILE", help="JSON file with a prompt's model configuration"
    )
    add_artifact_options(parser)
    add_report_options(parser)


def add_report_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``report``."""
    parser.add_argument("files", type=require_non_empty, nargs="+", metavar="FILE")
    add_string_options(
        parser, artifact="artifact that the reports belong to, if the version has several"
    )
    help_text = "upload to the release with this version, such as evaluations of an LLM application"
    parser.add_argument("--release", action="store_true", dest="to_release", help=help_text)
    help_text = "withdraw this report, if its check has moved or was removed; can be repeated"
    parser.add_argument("--replaces", type=int, action="append", metavar="ID", help=help_text)
    add_report_options(parser)


def add_release_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``release``."""
    help_text = "artifact to include (default: all that are registered with this version)"
    parser.add_argument(
        "--artifact", type=require_non_empty, action="append", metavar="NAME", help=help_text
    )
    parser.add_argument(
        "--expect",
        type=require_names,
        action="append",
        metavar="NAME,…",
        help="fail unless the release includes these artifacts; can be repeated",
    )
    parser.add_argument(
        "--reuse",
        type=require_names,
        action="append",
        metavar="NAME[=VERSION],…",
        help="if an artifact was not built, include this version of it, or the latest one whose "
        "source paths are unchanged; can be repeated",
    )
    add_model_option(parser)
    add_string_options(parser, notes_file="file that contains the release notes")


def add_request_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``request``."""
    add_change_request_options(parser)
    add_wait_options(parser)


def add_rollback_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``rollback``."""
    parser.add_argument("environment", type=require_non_empty)
    help_text = "reason for the rollback, shown to approvers"
    parser.add_argument("--reason", type=require_non_empty, required=True, help=help_text)
    parser.add_argument("--wait", action="store_true", help="wait for the verdict")
    parser.set_defaults(hold="")
    add_wait_options(parser)


def add_ship_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``ship``."""
    ordered: dict[str, Any] = {
        "action": OrderedAppendAction,
        "type": require_non_empty,
        "dest": "ordered_options",
    }
    parser.add_argument(
        "--artifact",
        metavar="IMAGE@DIGEST|FILE",
        help="artifact to include; can be repeated",
        **ordered,
    )
    parser.add_argument(
        "--report", metavar="FILE", help="report for the preceding artifact", **ordered
    )
    parser.add_argument(
        "--reuse",
        type=require_names,
        action="append",
        metavar="NAME[=VERSION],…",
        help="also include this version of an artifact, or the deployed one; can be repeated. On a "
        "Helm target, a release without a new chart includes the deployed chart and other images, "
        "and a chart alone gets the deployed images",
    )
    add_model_option(parser)
    add_string_options(parser, since="for a first version: the tag or commit that runs today")
    parser.set_defaults(name="", kind="", bake_target="")
    add_report_options(parser)
    add_request_arguments(parser)


def add_wait_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``wait``."""
    parser.add_argument("change_request", type=require_non_empty, nargs="?", metavar="CR-42")
    add_wait_options(parser)


def add_finish_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of finish."""
    parser.add_argument("environment", type=require_non_empty)
    parser.add_argument("--result", choices=("succeeded", "failed"), required=True)
    add_string_options(parser, comment="details, such as why it failed", run=RUN_HELP)


def add_verify_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``verify``."""
    parser.add_argument("reference", type=require_non_empty, metavar="IMAGE@DIGEST|FILE|FOLDER")
    parser.add_argument("--environment", type=require_non_empty, required=True)
    add_artifact_options(parser)


def add_withdraw_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``withdraw``."""
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    add_string_options(parser, comment="reason for withdrawing")


def add_environment_argument(parser: argparse.ArgumentParser) -> None:
    """Add the positional environment argument."""
    parser.add_argument("environment", type=require_non_empty)
