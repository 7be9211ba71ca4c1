"""What an operator is told, as plain values."""
