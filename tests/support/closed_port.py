"""A loopback port that refuses connections, for tests of unreachable servers."""

import atexit
import socket

# Bound but never listening, so that no other process can take the port while the tests run.
_socket = socket.socket()
_socket.bind(("127.0.0.1", 0))
atexit.register(_socket.close)

CLOSED_PORT = _socket.getsockname()[1]
CLOSED_URL = f"http://127.0.0.1:{CLOSED_PORT}"
