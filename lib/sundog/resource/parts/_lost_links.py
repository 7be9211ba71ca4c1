"""Reports the lost links of resources. core/member/reachability.py decides whether one moves a group."""

from typing import TYPE_CHECKING

from sundog import resource
from sundog.errors import SundogError
from sundog.kinds import Condition, State, defect
from sundog.solaris.host import Host

if TYPE_CHECKING:
    from sundog.config.model import Resource


def uses_links(config: "Resource") -> bool:
    return resource.hook(config.type, "links_down") is not None


def find_links_down(host: Host, config: "Resource") -> list[str]:
    """Call the type's hook. Raises SundogError, also for a defect in the type."""
    hook = resource.hook(config.type, "links_down")
    try:
        return list(hook(host, config.params)) if hook is not None else []
    except SundogError:
        raise
    except Exception as error:
        raise defect(config.type, error) from error


def describe_lost_link(detail: str) -> State:
    """Return the state of a resource without a link: an outage that no restart repairs."""
    return State(Condition.ONLINE, detail).as_unavailable("no-connection", detail)
