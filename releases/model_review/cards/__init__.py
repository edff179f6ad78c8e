"""Model cards: their fields, validation, and import and export formats."""
