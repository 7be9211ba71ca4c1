"""The parts of the type `zone`: its file, its attach and update, and what it needs from a host."""
