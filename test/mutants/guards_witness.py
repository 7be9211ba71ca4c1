"""The guards against a damaged reply of a witness."""

from mutants.mutant import Mutant

MUTANTS = (
    Mutant(
        "quorum/witness_messages",
        "if at != len(text):",
        "if False:",
        "witness/test_witness.py::test_incomplete_reply_is_refused",
    ),
)
