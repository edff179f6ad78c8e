"""An app in which each audit library tracks a copy of the same model."""
