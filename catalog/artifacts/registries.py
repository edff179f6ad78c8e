"""Connect to a registry with a project's credentials."""

import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

from django.conf import settings

from catalog.errors import InvalidInput, Unavailable
from catalog.models import ArtifactKind, ArtifactVersion, OciRegistry
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from catalog.secrets.store import read_secret
from common.http.webhook_signing import SecretUnreadable
from common.oci.client import Manifest, RepositoryClient
from common.oci.cloud_hosts import get_ecr_api_url, parse_identity_grants
from common.oci.cloud_passwords import get_temporary_login
from common.oci.errors import RegistryError, RegistryUnavailable
from common.oci.references import Reference, normalize_host, parse_reference
from common.oci.session import Credentials


def get_registries(project_id: int) -> list[OciRegistry]:
    return list(OciRegistry.objects.active().filter(project=project_id))


def find_registry(registries: Iterable[OciRegistry], host: str) -> OciRegistry | None:
    return next((row for row in registries if row.host == normalize_host(host)), None)


def get_secret_ref(registry: OciRegistry, url: str) -> SecretRef:
    """Return the use of the registry's secret at a URL: the registry's or its token service's."""
    return SecretRef(SecretSource.NOTIFICATIONS, registry.secret, registry.project_id, url)


def get_identity_grants(registry: OciRegistry) -> list[str]:
    """Return each ``host[/path]`` that the operator lets the project read with Gatehouse's identity."""
    return [
        location
        for slug, location in parse_identity_grants(settings.REGISTRY_IDENTITY_GRANTS)
        if location.partition("/")[0] == registry.host and slug == registry.project.slug
    ]


def is_aws_key(registry: OciRegistry, value: str) -> bool:
    """Return whether the secret must be exchanged for a password. ECR's passwords have no colon."""
    return bool(get_ecr_api_url(registry.host)) and ":" in value


def get_credentials(registry: OciRegistry | None) -> Credentials | None:
    if registry is None or not registry.secret:
        return None

    def read(url: str) -> tuple[str, str]:
        try:
            value = read_secret(get_secret_ref(registry, url))
            if not is_aws_key(registry, value):
                return registry.username, value
            key = read_secret(get_secret_ref(registry, get_ecr_api_url(registry.host)))
        except SecretUnreadable as error:
            raise RegistryError(f"Cannot sign in to {registry}. {error}") from error
        return get_temporary_login(registry.host, key)

    return read


def _get_identity_credentials(reference: Reference, registry: OciRegistry) -> Credentials | None:
    grants = get_identity_grants(registry)
    if not any(f"{reference.repository}/".startswith(f"{location}/") for location in grants):
        return None

    def read(url: str) -> tuple[str, str]:
        if not f"{url}/".startswith(f"https://{registry.host}/"):
            raise RegistryError(f"Gatehouse's own identity is sent only to https://{registry}.")
        return get_temporary_login(registry.host)

    return read


def open_repository(reference: Reference, registry: OciRegistry | None) -> RepositoryClient:
    """Return a client. Without a registry, it is anonymous and uses HTTPS."""
    if registry is None:
        return RepositoryClient(reference)
    credentials = get_credentials(registry) or _get_identity_credentials(reference, registry)
    return RepositoryClient(reference, credentials, urlsplit(registry.url).scheme)


def open_configured_repository(project_id: int, uri: str) -> RepositoryClient:
    """Return a client, or raise ``RegistryError`` unless the project has added the URI's registry."""
    reference = parse_reference(uri)
    registry = find_registry(get_registries(project_id), reference.host)
    if registry is None:
        raise RegistryError(
            f"{reference.host} is not a registry of this project. Add it on the project's "
            "Registries page."
        )
    return open_repository(reference, registry)


def resolve_tag(project_id: int, uri: str) -> Manifest:
    """Return the manifest that ``repository:tag`` points to now. A digest in the URI takes precedence.

    Raises:
        RegistryError: also if the project has not added the registry.
    """
    client = open_configured_repository(project_id, uri)
    if name := client.reference.digest or client.reference.tag:
        return client.get_manifest(name)
    raise RegistryError(f"{uri} has no tag. Add one, such as {uri}:1.4, or specify the digest.")


def locate_image(
    version: ArtifactVersion, registries: Iterable[OciRegistry]
) -> tuple[Reference, OciRegistry] | None:
    """Return where the version is stored, if it is an image in one of the registries."""
    if version.artifact.kind != ArtifactKind.IMAGE or not version.uri:
        return None
    try:
        reference = parse_reference(version.uri.rpartition("://")[2])
    except RegistryError:
        return None
    registry = find_registry(registries, reference.host)
    return (reference, registry) if registry else None


@contextmanager
def translate_registry_errors(field: str) -> Iterator[None]:
    """Convert registry errors to ``Unavailable``, or to ``InvalidInput`` for the field."""
    try:
        yield
    except RegistryUnavailable as error:
        raise Unavailable(error.message) from error
    except RegistryError as error:
        raise InvalidInput.for_field(field, error.message) from error


def normalize_registry_url(text: str) -> str:
    """Return a registry's address as it is stored, without validating it."""
    text = text.strip().rstrip("/")
    scheme = "http" if text.startswith("http://") else "https"
    host = normalize_host(re.sub(r"\A(https?|oci)://", "", text))
    return f"{scheme}://{host}"
