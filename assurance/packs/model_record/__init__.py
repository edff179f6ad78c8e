"""The record of one model, as the scope of an evidence pack."""
