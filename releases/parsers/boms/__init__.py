"""Software bills of materials: one file for each form, listed here."""

from typing import Final

from common.canonical import Json
from releases.parsers.boms import cyclonedx, spdx, spdx_3, syft
from releases.parsers.boms.port import Bom

_FORMS: Final = (cyclonedx, spdx, spdx_3, syft)


def is_bom(document: Json) -> bool:
    """Return whether one of the forms knows it."""
    return any(form.recognises(document) for form in _FORMS)


def read_bom(document: Json) -> Bom | None:
    """Return what is in the document; None where no form knows it."""
    form = next((each for each in _FORMS if each.recognises(document)), None)
    return form.read(document) if form else None
