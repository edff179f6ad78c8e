"""Run an external HTTP server on loopback for the duration of a test."""

import socket
import subprocess
from contextlib import contextmanager

from tests.support.wait import wait_for


@contextmanager
def run_server(command, port, log_file, environment=None):
    """Start the command, wait until it listens on the port, and stop it afterwards."""
    with log_file.open("wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, env=environment)

    def is_listening():
        assert process.poll() is None, log_file.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    try:
        wait_for(is_listening, seconds=120, every=0.05)
        yield
    finally:
        process.kill()
        process.wait()
