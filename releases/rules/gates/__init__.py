"""The gates of a change request, with their exemptions and waivers. ``stage`` combines them."""
