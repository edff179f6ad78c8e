"""Images are recognized by their content."""

from base64 import b64decode

import pytest

from report_formats.raster_images import ImageRejected, inspect_image
from tests.support.plots import build_chunk, build_png

JPEG = b64decode(
    "/9j/4AAQSkZJRgABAQAAAQABAAD/2wBDAAgGBgcGBQgHBwcJCQgKDBQNDAsLDBkSEw8UHRofHh0aHBwgJC4nICIsIx"
    "wcKDcpLDAxNDQ0Hyc5PTgyPC4zNDL/wAALCAADAAQBAREA/8QAFAABAAAAAAAAAAAAAAAAAAAACP/EABQQAQAAAAAA"
    "AAAAAAAAAAAAAAD/2gAIAQEAAD8AP7//2Q=="
)
REJECTED = {
    "svg": (b'<svg xmlns="http://www.w3.org/2000/svg"/>', "not a PNG"),
    "html": (b"<!doctype html><p>Plot", "not a PNG"),
    "appended html": (build_png() + b"<html>", "damaged"),
    "many pixels": (build_png(size=(5000, 5000), pixels=b""), "pixels"),
    "many JPEG pixels": (JPEG.replace(b"\x08\0\3\0\4", b"\x08\x20\0\x20\0"), "pixels"),
    "more data than pixels": (build_png(pixels=bytes(1_000_000)), "damaged"),
    "less data than pixels": (build_png(pixels=bytes(5)), "decoded"),
    "no pixels": (build_png(size=(0, 0)), "decoded"),
    "animation": (build_png(extra=build_chunk(b"acTL", bytes(8))), "animated"),
}


@pytest.mark.parametrize("name", ["png", "jpeg"])
def test_only_the_complete_image_is_accepted(name):
    content = JPEG if name == "jpeg" else build_png()
    assert inspect_image(content) == (name, 4, 3)
    for length in range(len(content)):
        with pytest.raises(ImageRejected):
            inspect_image(content[:length])


@pytest.mark.parametrize(("content", "message"), REJECTED.values(), ids=REJECTED)
def test_invalid_image_is_rejected(content, message):
    with pytest.raises(ImageRejected, match=message):
        inspect_image(content)
