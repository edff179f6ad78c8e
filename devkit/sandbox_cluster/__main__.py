"""``python -m devkit.sandbox_cluster``: start a sandbox cluster and print its URL."""

import argparse
import asyncio
import signal
import sys
from pathlib import Path

from devkit.sandbox_cluster.cluster import SimulationTimings
from devkit.sandbox_cluster.server import Server, Settings
from devkit.sandbox_cluster.snapshot import InvalidSnapshotError


def main(arguments: list[str] | None = None) -> int:
    """Serve until SIGINT or SIGTERM and return the exit status."""
    options = _build_parser().parse_args(arguments)
    try:
        token = options.token_file.read_text().strip() if options.token_file else ""
        server = Server(
            Settings(
                host=options.host,
                port=options.port,
                state=options.state,
                token=token,
                certificate=options.certificate,
                key=options.key,
                timings=SimulationTimings(start=options.start_delay),
            )
        )
    except (OSError, InvalidSnapshotError) as error:
        sys.stderr.write(f"Cannot start the sandbox cluster: {error}\n")
        return 1
    asyncio.run(_serve(server))
    return 0


async def _serve(server: Server) -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, server.stop)
    await server.run(_print_url)


def _print_url(url: str) -> None:
    sys.stdout.write(f"Sandbox cluster ready at {url}\n")
    sys.stdout.flush()


def _build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="devkit.sandbox_cluster", description=__doc__)
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument(
        "--port", type=int, default=0, help="port to listen on (default: any free port)"
    )
    parser.add_argument("--state", type=Path, help="save the cluster state to this file")
    parser.add_argument(
        "--token-file", type=Path, help="require the bearer token stored in this file"
    )
    parser.add_argument("--certificate", type=Path, help="serve TLS with this certificate (PEM)")
    parser.add_argument("--key", type=Path, help="private key for the certificate (PEM)")
    parser.add_argument(
        "--start-delay",
        type=float,
        default=0.3,
        help="delay in seconds before a pod's containers start",
    )
    return parser


if __name__ == "__main__":
    sys.exit(main())
