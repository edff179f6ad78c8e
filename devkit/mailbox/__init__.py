"""The demo mailbox, which stores outgoing notifications locally and shows them on a page."""
