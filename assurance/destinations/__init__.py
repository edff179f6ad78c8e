"""Management of audit streaming destinations. ``audit.streaming`` does the sending."""
