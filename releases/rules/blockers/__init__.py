"""What stops a change request. ``stage`` lists the rules."""
