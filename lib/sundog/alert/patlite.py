"""patlite: a PATLITE signal tower shows the state of the cluster, set by a PNS command over TCP or by HTTP."""

from typing import Annotated, Any, NamedTuple

from sundog.alert import ANSWER_S, Message
from sundog.config.fields import Word
from sundog.config.monitor_fields import Port, ServerHost
from sundog.errors import SundogError
from sundog.messages import join, msg, strerror

TITLE = "warning light"
EXAMPLE = "{type: patlite, server: 10.0.0.60}"
SHOWS_STATE = True
_OFF = 0
_ON = 1
_FLASH = 2
_KEEP = 9
_PRODUCTS = {"nh": b"XX", "la6": b"AB", "lr5": b"AB"}
_ACK = b"\x06"
_NAK = b"\x15"
_SEVERITIES = ("error", "warning", "notice")


class Protocol(Word):
    """The protocol that controls the tower."""

    allowed = ("pns", "http")


class Model(Word):
    """The series: NH, NHL and NH-FV are `nh`."""

    allowed = tuple(_PRODUCTS)


class Lamp(Word):
    """The tiers, from the top."""

    allowed = ("red", "amber", "green", "blue", "white", "none")


class Buzzer(Word):
    """When the buzzer sounds."""

    allowed = ("never", "down")


class Params(NamedTuple):
    server: Annotated[ServerHost, "the signal tower"]
    protocol: Annotated[Protocol, "the protocol that controls it"] = Protocol("pns")
    port: Annotated[Port | None, "its TCP port", "10000; 80 with `http`"] = None
    model: Annotated[Model, "its series, for `pns`"] = Model("nh")
    down: Annotated[Lamp, "flashes while a group is down"] = Lamp("red")
    degraded: Annotated[Lamp, "is lit while all groups are available but the cluster is degraded"] = Lamp("amber")
    well: Annotated[Lamp, "is lit otherwise"] = Lamp("green")
    buzzer: Annotated[Buzzer, "when it sounds"] = Buzzer("never")


def find_key_conflict(keys: Any) -> str:
    return msg("a light shows every state, so it takes no when") if "when" in keys else ""


def pattern(params: Params, message: Message) -> tuple[int, ...]:
    """Return the settings of the five tiers and the buzzer.

    Unused tiers are left unchanged, so two clusters can share a tower.
    """
    tiers: list[int] = []
    for tier in Lamp.allowed[:-1]:
        shows = [
            severity for severity, lamp in zip(_SEVERITIES, (params.down, params.degraded, params.well)) if lamp == tier
        ]
        lit = message.is_test or message.severity in shows
        if not shows:
            tiers.append(_KEEP)
        elif not lit:
            tiers.append(_OFF)
        else:
            tiers.append(_FLASH if message.severity == "error" else _ON)
    if params.buzzer == "never":
        return (*tiers, _KEEP)
    return (*tiers, _ON if message.severity == "error" else _OFF)


def send(params: Params, message: Message) -> None:
    try:
        (_send_by_http if params.protocol == "http" else _send_by_pns)(params, pattern(params, message))
    except OSError as error:
        raise SundogError(
            msg("the light at {host} cannot be set: {error}", host=params.server, error=strerror(error))
        ) from None


def _send_by_pns(params: Params, wanted: tuple[int, ...]) -> None:
    import socket

    with socket.create_connection((params.server, int(params.port or 10000)), ANSWER_S) as connection:
        connection.sendall(_PRODUCTS[params.model] + b"S\0" + len(wanted).to_bytes(2, "big") + bytes(wanted))
        answer = connection.recv(1)
    if answer == _NAK:
        raise SundogError(
            msg("the light at {host} refuses the command", host=params.server),
            msg("is its model {model}?", model=params.model),
        )
    if answer != _ACK:
        raise SundogError(
            msg("{host} does not answer as a PATLITE tower", host=params.server),
            msg("check its port, and that PNS uses TCP"),
        )


def _send_by_http(params: Params, wanted: tuple[int, ...]) -> None:
    from sundog.alert.parts import http, reply_quoting

    host = f"[{params.server}]" if ":" in params.server else params.server
    port = f":{params.port}" if params.port else ""
    response = http.request(
        "GET", f"http://{host}{port}/api/control?alert={''.join(map(str, wanted))}", wants_body=True
    )
    if response.status != 200 or b"success" not in response.body[:100].lower():
        remedy = join(
            "; ", filter(None, (reply_quoting.quote_answer(response.body), msg("enable HTTP commands on it")))
        )
        raise SundogError(
            msg(
                "the light at {host} refuses the command: status {status}",
                host=params.server,
                status=response.status,
            ),
            remedy,
        )
