"""Evidence kind for the source document of an imported model card."""

from report_formats.kind import Kind


class ImportedCard(Kind):
    """Stored when a model card is imported. It cannot be uploaded as evidence."""

    kind = "model_card"
    version = ""
    title = "Imported model card"
    report = "model card"
    hint = ""
