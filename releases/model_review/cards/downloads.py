"""Model card downloads, shared by the pages and the API."""

import orjson
from django.http import HttpResponse
from django.utils.http import content_disposition_header

from releases.model_review.cards import cyclonedx_export, hugging_face_export
from releases.models import CardRevision


def build_cyclonedx_download(revision: CardRevision) -> HttpResponse:
    body = orjson.dumps(cyclonedx_export.to_cyclonedx(revision), option=orjson.OPT_INDENT_2)
    return _build_download(
        body, cyclonedx_export.MEDIA_TYPE, f"{_build_file_stem(revision)}.cdx.json"
    )


def build_readme_download(revision: CardRevision) -> HttpResponse:
    body = hugging_face_export.to_hugging_face(revision).encode()
    return _build_download(body, hugging_face_export.MEDIA_TYPE, f"{_build_file_stem(revision)}.md")


def _build_file_stem(revision: CardRevision) -> str:
    version = revision.card.artifact_version
    return f"{version.artifact.name}-{version.version}-card".replace("/", "-").replace(" ", "-")


def _build_download(body: bytes, media_type: str, name: str) -> HttpResponse:
    # A version label can contain any character, so let Django escape the file name.
    headers = {
        "Content-Disposition": content_disposition_header(True, name),  # noqa: FBT003 -- positional in Django
        "X-Content-Type-Options": "nosniff",
    }
    return HttpResponse(body, content_type=media_type, headers=headers)
