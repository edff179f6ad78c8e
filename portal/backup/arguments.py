"""The command-line arguments that ``manage.py`` and ``gatehouse`` share. Needs no Django."""

from argparse import ArgumentParser, ArgumentTypeError
from pathlib import Path
from typing import Final

STANDARD_STREAM: Final = "-"
UNVERIFIED_STATUS: Final = 3
"""The exit status of a complete restore whose audit log does not verify."""


def _parse_count(text: str) -> int:
    if not text.isdecimal() or not int(text):
        raise ArgumentTypeError(f"{text!r} is not a number of backups. Enter 1 or more.")
    return int(text)


def add_backup_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "file", help="the file to write, a directory for a dated file, or - for standard output"
    )
    parser.add_argument(
        "--keys", type=Path, metavar="KEYFILE", help="also write the keys to this separate file"
    )
    parser.add_argument(
        "--keep",
        type=_parse_count,
        metavar="N",
        help="delete all but the newest N dated files in the directory",
    )


def add_restore_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("file", help="the backup file, or - for standard input")
    parser.add_argument(
        "--keys", type=Path, metavar="KEYFILE", help="the key file that backup --keys wrote"
    )
    parser.add_argument(
        "--replace", action="store_true", help="replace the data of an installation that is in use"
    )
    log = parser.add_mutually_exclusive_group()
    log.add_argument(
        "--new-log",
        action="store_true",
        help="open a new audit log instead of continuing the one in the backup",
    )
    log.add_argument(
        "--continue-log",
        action="store_true",
        help="declare that no audit log entries were signed after the backup",
    )
