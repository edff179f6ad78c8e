"""Command-line arguments of the subcommands that describe a build."""

from __future__ import annotations

import argparse
import re
from typing import Any

from integrations.cli.src.arguments import (
    add_environment_argument,
    add_request_arguments,
    add_string_options,
    require_names,
    require_non_empty,
)
from integrations.cli.src.uploads import parse_file_uri, parse_upload_location


class OrderedAppendAction(argparse.Action):
    """Collects options in order, because each report belongs to the preceding artifact."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        """Append the option and its value."""
        namespace.ordered_options = [
            *(namespace.ordered_options or ()),
            (self.option_strings[0], values),
        ]


def parse_model_reference(text: str) -> tuple[str, str]:
    """Parse NAME/N or models:/NAME/N into the name and the number."""
    match = re.fullmatch(r"(?:models:/|prompts:/)?(.+)/([1-9][0-9]{0,8})", text)
    if match is None:
        raise argparse.ArgumentTypeError(
            f"invalid model {text!r}; use its name and version number, such as credit-risk/3"
        )
    return match[1], match[2]


def add_model_option(parser: argparse.ArgumentParser, **options: Any) -> None:
    """Add the option that names a version in a model registry."""
    parser.add_argument(
        "--model",
        type=parse_model_reference,
        metavar="NAME/N",
        help="model or prompt to include, by its name and version in the registry; waits for the "
        "import; can be repeated. One model alone needs no --version",
        **(options or {"action": "append"}),
    )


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


def add_rebuild_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--rebuild",
        action="store_true",
        help="if this version and commit have other content or another address, register a new "
        "build, such as 1.4.2+rebuild.1",
    )


def add_register_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``register``."""
    parser.add_argument(
        "references", type=require_non_empty, nargs="*", metavar="IMAGE@DIGEST|IMAGE:TAG|FILE"
    )
    parser.add_argument(
        "--model",
        type=parse_model_reference,
        metavar="NAME/N",
        help="state that you or this job produced this model or prompt in the registry; creates no "
        "request. Add its local folder to vouch only for those files",
    )
    add_rebuild_option(parser)
    address = parser.add_mutually_exclusive_group()
    address.add_argument("--uri", type=parse_file_uri, help="where the file is kept")
    address.add_argument(
        "--upload",
        type=parse_upload_location,
        metavar="LOCATION",
        help="copy the file to LOCATION/SHA256/NAME and record that address: an absolute folder, "
        "file://, s3://, gs:// or https://",
    )
    parser.add_argument(
        "--exclude",
        type=require_non_empty,
        action="append",
        default=[],
        metavar="PATTERN",
        help="path in the folder that snapshots do not compare, such as /log or '*.pyc'; can be repeated",
    )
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
        "--report",
        metavar="FILE",
        help="report for the preceding artifact or, before any artifact, model",
        **ordered,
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
    add_model_option(parser, action=OrderedAppendAction, dest="ordered_options")
    add_string_options(parser, since="for a first version: the tag or commit that runs today")
    add_rebuild_option(parser)
    parser.set_defaults(name="", kind="", bake_target="")
    add_report_options(parser)
    add_request_arguments(parser)


def add_check_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``check``."""
    add_environment_argument(parser)
    add_model_option(parser)


def add_verify_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``verify``."""
    parser.add_argument("reference", type=require_non_empty, metavar="IMAGE@DIGEST|FILE|FOLDER")
    parser.add_argument("--environment", type=require_non_empty, required=True)
    add_artifact_options(parser)
