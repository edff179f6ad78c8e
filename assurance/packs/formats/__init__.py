"""Standard output formats for other tools. The tests validate them with those tools' validators."""
