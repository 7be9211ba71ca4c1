"""What the types of fence device share."""
