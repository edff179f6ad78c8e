"""Row locks and model validation for actions."""
