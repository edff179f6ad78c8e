"""The client for SageMaker's MLflow, which has the open source API but serves no files.

Its own client reads them from S3 (``s3_presigned_artifact_repo.py`` in sagemaker-mlflow 0.5.0).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from posixpath import dirname
from typing import Any, Final
from urllib.parse import urlsplit

from common.aws import create_client
from models_registry.clients.base import (
    PrivilegeReport,
    RegistryObjectNotVisible,
    RemoteFile,
    RemotePlot,
    VersionLocation,
)
from models_registry.clients.registries.mlflow.client import MlflowRegistry
from models_registry.clients.registries.mlflow.limits import Limit
from models_registry.clients.registries.mlflow.sagemaker.authentication import (
    SageMakerAuthentication,
)
from models_registry.clients.registries.mlflow.sagemaker.privileges import check_privileges
from models_registry.clients.registries.mlflow.transport import Transport
from models_registry.clients.registries.sagemaker.files import list_files, read_file
from models_registry.clients.values import get_object, to_text
from models_registry.models import Registry
from models_registry.models.managed_service import ServerArn

_AWS_DOMAINS: Final = (".aws", ".amazonaws.com")
_S3: Final = "s3://"


class SageMakerMlflowRegistry(MlflowRegistry):
    def __init__(
        self, registry: Registry, server: ServerArn, secret: str, transport: Transport
    ) -> None:
        self.registry = registry
        self.authentication = SageMakerAuthentication(registry.tracking_url, server, secret)
        super().__init__(replace(transport, authentication=self.authentication))

    @cached_property
    def s3(self) -> Any:
        """The region's S3. An endpoint outside of AWS, such as a proxy, serves both services."""
        is_aws = (urlsplit(self.transport.host).hostname or "").endswith(_AWS_DOMAINS)
        return create_client(
            "s3",
            region=self.authentication.server.region,
            credentials=self.authentication.key,
            endpoint="" if is_aws else self.transport.host,
            signature_version="s3v4",
            s3={"addressing_style": "virtual" if is_aws else "path"},
        )

    def has_feature(self, limit: Limit) -> bool:
        """It has neither workspaces nor Unity Catalog."""
        return False

    def keeps(self, uri: str) -> bool:
        return uri.startswith(_S3) or super().keeps(uri)

    def files(self, version: VersionLocation) -> list[RemoteFile]:
        if not version.uri.startswith(_S3):
            return super().files(version)
        return list_files(self.s3, _as_folder(version.uri))

    def fingerprints(
        self, version: VersionLocation, files: Sequence[RemoteFile], known: Mapping[str, str]
    ) -> Iterator[tuple[str, str]]:
        """S3's listing already has the ETags."""
        return iter(())

    def read(self, version: VersionLocation, path: str) -> Iterator[bytes]:
        if not version.uri.startswith(_S3):
            return super().read(version, path)
        return read_file(self.s3, _as_folder(version.uri), path)

    def run_files(self, run_id: str) -> tuple[list[RemoteFile], bool]:
        files = list_files(self.s3, self._get_run_folder(run_id))
        model_folders = tuple(
            f"{dirname(file.path)}/" for file in files if file.path.endswith("/MLmodel")
        )
        return [file for file in files if not file.path.startswith(model_folders)], True

    def read_plot(self, plot: RemotePlot) -> Iterator[bytes]:
        yield from read_file(self.s3, self._get_run_folder(plot.run_id), plot.file)

    def check_privileges(self) -> PrivilegeReport:
        return check_privileges(self)

    def _get_run_folder(self, run_id: str) -> str:
        run = self.api.get_object("runs/get", {"run_id": run_id}, "run")
        uri = to_text(get_object(run, "info").get("artifact_uri"))
        if not uri.startswith(_S3):
            raise RegistryObjectNotVisible("The run's files are not in S3.")
        return _as_folder(uri)


def _as_folder(uri: str) -> str:
    return f"{uri.rstrip('/')}/"
