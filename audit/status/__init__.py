"""Status of events and of the sequencer, and detection of a restored database."""
