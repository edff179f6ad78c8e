"""The witness's command-line interface."""

import signal
import stat
import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Sequence
from pathlib import Path
from types import FrameType
from typing import Final

from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SignatureType, SigningKey, VerifierKey
from audit.tlog.policy_file import parse_policy
from audit.witness.server import WitnessServer
from audit.witness.service import Witness
from audit.witness.state import WitnessState, WitnessStateLocked, write_durably

COSIGNATURE_TYPES: Final = (SignatureType.ED25519_COSIGNATURE, SignatureType.ML_DSA_44_COSIGNATURE)


def build_parser(program: str) -> ArgumentParser:
    argument_parser = ArgumentParser(
        program,
        description="Run a witness that cosigns checkpoints consistent with those it cosigned before.",
    )
    argument_parser.add_argument(
        "--listen",
        type=_parse_address,
        default=("127.0.0.1", 8124),
        metavar="HOST:PORT",
        help="127.0.0.1:8124",
    )
    argument_parser.add_argument(
        "--state", type=Path, required=True, help="directory for the witness's state"
    )
    argument_parser.add_argument(
        "--key", type=Path, required=True, help="file with the witness's private keys (mode 0600)"
    )
    argument_parser.add_argument(
        "--log", action="append", default=[], help="a log's verifier key; repeatable"
    )
    argument_parser.add_argument(
        "--policy", type=Path, help="read the logs' keys from this tlog-policy file"
    )
    argument_parser.add_argument(
        "--quiet", action="store_true", help="print only errors; GET / lists the keys"
    )
    argument_parser.add_argument(
        "--new-key",
        metavar="NAME",
        help="generate the key file with this name if it does not exist",
    )
    return argument_parser


def run(arguments: Sequence[str], program: str = "witness") -> int:
    """Serve until SIGTERM or SIGINT; return the exit status."""
    options = build_parser(program).parse_args(arguments)
    try:
        witness = _build_witness(options)
        server = WitnessServer(options.listen, witness, quiet=options.quiet)
    except (MalformedDocument, WitnessStateLocked, OSError) as error:
        sys.stderr.write(f"witness: {error}\n")
        return 1
    if not options.quiet:
        _print_startup_info(server)
    _serve(server)
    return 0


def _print_startup_info(server: WitnessServer) -> None:
    host, port = server.server_address[:2]
    for key in server.witness.keys:
        sys.stdout.write(f"{key}\n")
    sys.stdout.write(f"witness: listening on {host!s}:{port}\n")
    sys.stdout.flush()


def _serve(server: WitnessServer) -> None:
    def stop(_number: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, stop)
    try:
        server.serve_forever()
    except KeyboardInterrupt:
        pass
    finally:
        server.server_close()


def _build_witness(options: Namespace) -> Witness:
    if options.new_key and not options.key.exists():
        generate_key_file(options.key, options.new_key)
    logs = [VerifierKey.parse(vkey) for vkey in options.log]
    if options.policy:
        logs += parse_policy(options.policy.read_bytes()).log_keys
    if not logs:
        raise MalformedDocument("No logs are configured. Pass --log VKEY or --policy FILE.")
    keys = read_key_file(options.key)
    state = WitnessState(options.state)
    try:
        return Witness(keys, logs, state)
    except MalformedDocument:
        state.close()
        raise


def generate_key_file(file: Path, name: str) -> list[SigningKey]:
    """Generate one key per cosignature type, write them to a file and return them.

    Raises:
        MalformedDocument: The name is invalid.
    """
    keys = [SigningKey.generate(name, kind) for kind in COSIGNATURE_TYPES]
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    write_durably(file, "".join(f"{key.encoded}\n" for key in keys).encode())
    return keys


def read_key_file(file: Path) -> list[SigningKey]:
    """Read the keys from a file.

    Raises:
        MalformedDocument: The file is invalid or accessible to other users.
        OSError: The file is unreadable.
    """
    if file.stat().st_mode & (stat.S_IRWXG | stat.S_IRWXO):
        raise MalformedDocument(
            f"The private key file {file} is accessible to other users. Run: chmod 600 {file}"
        )
    lines = file.read_text(encoding="utf-8").split()
    return [SigningKey.parse(line) for line in lines]


def _parse_address(text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    if not host or not port.isdigit():
        raise ArgumentTypeError(f"{text!r} is not in the form HOST:PORT.")
    return host.strip("[]"), int(port)
