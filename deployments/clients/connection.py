"""Connection settings for a Kubernetes cluster: URL, credentials and CA. Secrets are omitted from reprs."""

from dataclasses import dataclass, field
from pathlib import Path

import yaml

from deployments.clients.cluster import ClusterRejected

CONNECT_TIMEOUT_SECONDS = 3.0
READ_TIMEOUT_SECONDS = 10.0
"""The read timeout. The official client has none by default."""


@dataclass(frozen=True)
class ClusterConnection:
    """A cluster's URL and credentials.

    Without ``server`` and ``kubeconfig``, the pod's own service account is used.
    """

    server: str = ""
    kubeconfig: Path | None = None
    context: str = ""
    """The kubeconfig context. If empty, its current context is used."""
    token: str = field(default="", repr=False)
    token_file: Path | None = None
    """Reloaded when it changes, so that token rotation needs no restart."""
    ca_file: Path | None = None
    """The CA bundle for the server's certificate. Defaults to the system's and EXTRA_CA_FILE."""
    read_seconds: float = READ_TIMEOUT_SECONDS

    @classmethod
    def from_credentials(cls, server: str, credentials: Path | None) -> ClusterConnection:
        """Build a connection from a mounted kubeconfig, a bearer token file, or neither.

        A ``ca.crt`` next to a token file is used as the CA bundle. Raise ClusterRejected if the file
        cannot be read.
        """
        if credentials is None:
            return cls(server=server)
        try:
            document = yaml.safe_load(credentials.read_text())
        except (OSError, UnicodeDecodeError, yaml.YAMLError) as error:
            raise ClusterRejected(
                f"The credentials file {credentials.name} cannot be read ({type(error).__name__})."
            ) from error
        if isinstance(document, dict) and "clusters" in document:
            return cls(server=server, kubeconfig=credentials)
        authority = credentials.with_name("ca.crt")
        return cls(
            server=server,
            token_file=credentials,
            ca_file=authority if authority.exists() else None,
        )

    def changed_at(self) -> int:
        """Return the kubeconfig's modification time in nanoseconds, or 0 if there is none."""
        try:
            return self.kubeconfig.stat().st_mtime_ns if self.kubeconfig else 0
        except OSError:
            return 0
