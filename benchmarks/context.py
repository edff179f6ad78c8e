"""The context passed to each benchmark: services, data, servers and run length."""

from dataclasses import dataclass

from benchmarks.client import Request, generate_load, repeat_request
from benchmarks.data import Dataset
from benchmarks.machine import Machine
from benchmarks.rounds import Measure


@dataclass(frozen=True)
class BenchmarkContext:
    """A benchmark's inputs.

    ``ours`` and ``baseline`` are the ports of servers on the full dataset, and ``small`` is the
    port of one on a tenth of it. A port is 0 if its server is not running.
    """

    machine: Machine
    dataset: Dataset
    ours: int
    baseline: int
    small: int
    rounds: int
    seconds: float
    """Duration of one burst of requests."""
    entries: int
    """Audit log size for the benchmarks that need a long log."""

    def token(self, name: str) -> tuple[tuple[str, str], ...]:
        """Return the Authorization header for a Gatehouse user."""
        return (("Authorization", f"Bearer {self.dataset.tokens[name]}"),)

    def session(self, name: str) -> tuple[tuple[str, str], ...]:
        """Return the session cookie header for a Gatehouse user."""
        return (("Cookie", f"sessionid={self.dataset.sessions[name]}"),)

    @property
    def baseline_token(self) -> tuple[tuple[str, str], ...]:
        """The Authorization header for the baseline account."""
        return (("Authorization", f"Token {self.dataset.baseline_token}"),)

    @property
    def baseline_session(self) -> tuple[tuple[str, str], ...]:
        """The session cookie header for the baseline account."""
        return (("Cookie", f"sessionid={self.dataset.baseline_session}"),)

    def polling(self, port: int, request: Request, *, expect: int = 200) -> Measure:
        """Return a function that measures a request repeated by eight concurrent clients."""
        return lambda: generate_load(
            port, repeat_request(request), seconds=self.seconds, expect=expect
        )

    def one_at_a_time(self, port: int, request: Request) -> Measure:
        """Return a function that measures a request's latency with a single client on an idle server.

        All server threads are warmed up first, because a new database connection must plan every
        query.
        """
        self.polling(port, request)()
        return lambda: generate_load(
            port, repeat_request(request), seconds=self.seconds / 2, clients=1
        )
