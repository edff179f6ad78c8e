"""What protected environments need to know about policies and the calendar."""
