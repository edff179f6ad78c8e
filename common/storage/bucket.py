"""The connection to an S3-compatible bucket. Needs no Django, and imports boto3 on first use."""

import errno
import functools
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final
from urllib.parse import urlsplit

CONNECT_TIMEOUT_SECONDS: Final = 3
READ_TIMEOUT_SECONDS: Final = 10
MAX_ATTEMPTS: Final = 2


class StorageUnavailable(OSError):
    """The object store is unreachable or refused the request."""

    @property
    def message(self) -> str:
        """The message for users."""
        return f"File storage is unavailable: {self.strerror}. Try again later."


@dataclass(frozen=True)
class Bucket:
    """A bucket and how to reach it, as given by the ``STORAGE_S3_*`` settings."""

    name: str
    endpoint: str = ""
    region: str = "us-east-1"
    prefix: str = ""
    access_key_id: str = field(default="", repr=False)
    secret_access_key: str = field(default="", repr=False)
    ca_file: str = ""
    extra_ca_file: str = ""
    proxy: str = field(default="", repr=False)
    no_proxy: str = ""

    def __post_init__(self) -> None:
        if bool(self.access_key_id) != bool(self.secret_access_key):
            raise ValueError(
                "Set both STORAGE_S3_ACCESS_KEY_ID and STORAGE_S3_SECRET_ACCESS_KEY, or leave "
                "both empty to use the default AWS credential chain."
            )
        if self.endpoint and not self.endpoint.startswith(("https://", "http://")):
            raise ValueError(
                f"STORAGE_S3_ENDPOINT must start with https:// or http://, not {self.endpoint!r}."
            )

    @classmethod
    def from_variables(cls, read: Callable[[str, str], str]) -> Bucket | None:
        """Build the bucket with ``read(name, default)``, or return None if S3 is off.

        Raises:
            ValueError: A variable is invalid.
        """
        if not (name := read("STORAGE_S3_BUCKET", "")):
            return None
        return cls(
            name=name,
            endpoint=read("STORAGE_S3_ENDPOINT", ""),
            region=read("STORAGE_S3_REGION", "") or cls.region,
            prefix=read("STORAGE_S3_PREFIX", ""),
            access_key_id=read("STORAGE_S3_ACCESS_KEY_ID", ""),
            secret_access_key=read("STORAGE_S3_SECRET_ACCESS_KEY", ""),
            ca_file=read("STORAGE_S3_CA_FILE", ""),
            extra_ca_file=read("EXTRA_CA_FILE", ""),
            proxy=read("OUTGOING_PROXY", ""),
            no_proxy=read("OUTGOING_NO_PROXY", ""),
        )

    def get_key(self, name: str) -> str:
        """Return the object key of a name below the prefix."""
        return f"{self.prefix.strip('/')}/{name}".lstrip("/")

    @property
    def resource(self) -> Any:
        """The boto3 resource of this process. A forked process gets its own connections."""
        return _connect(self, os.getpid())

    @property
    def client(self) -> Any:
        return self.resource.meta.client


@functools.cache
def _connect(bucket: Bucket, _process_id: int) -> Any:
    import boto3  # noqa: PLC0415 -- loaded only when S3 is on
    import botocore.session  # noqa: PLC0415 -- likewise
    from botocore.config import Config  # noqa: PLC0415 -- likewise

    from common.http.proxy import select_proxy  # noqa: PLC0415 -- likewise
    from common.http.tls import get_ca_bundle  # noqa: PLC0415 -- likewise

    def get_proxies(host: str) -> dict[str, str]:
        """An empty result also makes botocore ignore the proxy variables of the environment."""
        proxy = select_proxy(host, bucket.proxy, bucket.no_proxy.replace(",", " ").split())
        return dict.fromkeys(("http", "https"), proxy.url_with_credentials) if proxy else {}

    aws_domain = f"{bucket.region}.amazonaws.com"
    # The credential chain creates its own client for STS from these defaults.
    defaults = botocore.session.Session()
    defaults.set_config_variable("ca_bundle", get_ca_bundle(bucket.extra_ca_file))
    defaults.set_default_client_config(
        Config(
            connect_timeout=CONNECT_TIMEOUT_SECONDS,
            read_timeout=READ_TIMEOUT_SECONDS,
            retries={"mode": "standard", "total_max_attempts": MAX_ATTEMPTS},
            proxies=get_proxies(f"sts.{aws_domain}"),
        )
    )
    config = Config(
        signature_version="s3v4",
        proxies=get_proxies(urlsplit(bucket.endpoint).hostname or f"{bucket.name}.s3.{aws_domain}"),
        ignore_configured_endpoint_urls=True,
        # Stores other than AWS rarely have a host name per bucket or the newer checksums.
        s3={"addressing_style": "path" if bucket.endpoint else "auto"},
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
    )
    session = boto3.Session(
        aws_access_key_id=bucket.access_key_id or None,
        aws_secret_access_key=bucket.secret_access_key or None,
        region_name=bucket.region,
        botocore_session=defaults,
    )
    return session.resource(
        "s3", endpoint_url=bucket.endpoint or None, verify=bucket.ca_file or None, config=config
    )


@contextmanager
def translate_errors(key: str) -> Iterator[None]:
    """Raise boto3's errors as the ``OSError`` that callers expect from a file system.

    Raises:
        FileNotFoundError: The object does not exist.
        StorageUnavailable: Any other failure, including a missing bucket.
    """
    from botocore import exceptions  # noqa: PLC0415 -- loaded only when S3 is on

    try:
        yield
    except exceptions.ClientError as error:
        code = error.response.get("Error", {}).get("Code", "")
        if code in {"NoSuchKey", "404"}:
            raise FileNotFoundError(errno.ENOENT, "No such object", key) from error
        raise StorageUnavailable(errno.EIO, f"the object store returned {code}", key) from error
    except exceptions.SSLError as error:
        reason = "the TLS connection to the object store failed (check STORAGE_S3_CA_FILE)"
        raise StorageUnavailable(errno.EIO, reason, key) from error
    except (exceptions.ConnectionError, exceptions.HTTPClientError) as error:
        raise StorageUnavailable(errno.EIO, "the object store is unreachable", key) from error
    except exceptions.BotoCoreError as error:
        reason = f"the request to the object store failed ({type(error).__name__})"
        raise StorageUnavailable(errno.EIO, reason, key) from error
