"""A port that was handed out stays free until its server starts."""

import socket
import subprocess
import sys

from devkit.launcher.layout import ROOT
from devkit.launcher.ports import free_port

PRINT_PORTS = "from devkit.launcher.ports import *; print(*(free_port() for _ in range(200)))"


def test_port_is_not_handed_out_again_at_once():
    assert len({free_port() for _ in range(20)}) == 20


def test_port_in_use_is_skipped():
    with socket.create_server(("127.0.0.1", port := free_port())):
        assert port not in {free_port() for _ in range(200)}


def test_processes_get_different_ports():
    own = {free_port() for _ in range(200)}
    output = subprocess.check_output([sys.executable, "-c", PRINT_PORTS], cwd=ROOT)
    assert own.isdisjoint(map(int, output.split()))
