"""The problems that the readiness hooks of a type return, with their codes (docs/reference/failover-tests.md)."""

from sundog.kinds import Problem


class CodedProblem(Problem):
    """A problem with a code. It unpacks and compares as the pair that `Problem` has always been.

    `fails_switchover` marks a standby warning that a start tolerates only after the loss of the owner. `is_latent`
    marks a problem that would not fail a start now, but may fail a later one.
    """

    code: str
    fails_switchover: bool
    is_latent: bool

    def __new__(
        cls, code: str, what: str, remedy: str = "", *, fails_switchover: bool = False, is_latent: bool = False
    ) -> "CodedProblem":
        problem = super().__new__(cls, what, remedy)
        problem.code = code
        problem.fails_switchover = fails_switchover
        problem.is_latent = is_latent
        return problem
