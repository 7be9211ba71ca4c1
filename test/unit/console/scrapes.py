"""A coordinator's replies with one group, one alert, a group monitor and a host monitor, and their metric samples."""

from sundog.console.metrics import ScrapeCollector
from sundog.health.problem import Problem, overall_health
from unit.coordinator import group, status
from unit.replica_statuses import replica


def problem(code, name, node=None, planned=False):
    return Problem(code, name, node, "message", "remedy", name if code.startswith("group") else None, planned)


def make_replies(*problems, age_s=0.0, page="good", waiting=0, held=0, copies=None, **changes):
    web = group(serving=not problems, monitors={"page": {"state": "off"}}, replica=replica(**(copies or {})))
    row = {"node": "n1", "took_s": 0.1, "within_s": 5.0, "age_s": 0.4}
    return {
        "status": {
            **status(web=web),
            "health": overall_health(problems),
            "monitors": {"disk": {"state": "good"}},
            "problems": [one.as_json(1e9, age_s) for one in problems],
            "reports": {
                "n1": {"age_s": 2.0, "daemons": {"monitord": {"age_s": 3.0}}},
                "n3": {"age_s": None, "daemons": {}},
            },
        },
        "links": {"links": [{"link": "private", "from": "n1", "to": "n2", "state": "up"}]},
        "quorum": {
            "leader": "n1",
            "majority": [1],
            "holders": {"n1": {"kind": "node", "votes": True, "answers": True}},
        },
        "monitors": [
            {**row, "group": "web", "monitor": "page", "state": page},
            {**row, "group": "", "monitor": "disk", "state": "good"},
        ],
        "outages": {"1d": {}, "30d": {}},
        "alerts": [{"alert": "mail", "waiting": waiting, "held": held, "trouble": ""}],
        **changes,
    }


def samples(**clusters):
    return [sample for family in ScrapeCollector(clusters).collect() for sample in family.samples]


def values(parts, name):
    """Return a metric's values, keyed by its labels after `cluster`."""
    return {tuple(one.labels.values())[1:]: one.value for one in samples(shop=parts) if one.name == f"sundog_{name}"}
