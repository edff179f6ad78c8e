"""An app with one unaudited model."""
