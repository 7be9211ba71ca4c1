"""Calls the API of one Proxmox VE host with an API token."""

import json
import re
from collections.abc import Mapping
from typing import Any, NamedTuple, TypeVar
from urllib.parse import urlencode

from sundog.fence.parts.device import FenceFailed, LoginRefused, NoAnswer, read_password
from sundog.fence.parts.https import HttpsServer, Response
from sundog.messages import msg
from sundog.system._trusted_output import quote_trusted

#: A host forwards a request for a guest to the guest's host, and reports a failure to do so with these statuses.
_FORWARDING_FAILURES = range(595, 600)

_Data = TypeVar("_Data")


class ParameterRefused(FenceFailed):
    """Proxmox does not accept a parameter of the request, and has done nothing."""


def read_token_secret(path: str) -> str:
    """Return the secret in a file. Raises FenceFailed."""
    secret = read_password(path).strip()
    if not re.fullmatch(r"[0-9A-Za-z-]+", secret):
        raise FenceFailed(
            msg("{path} does not hold the secret of an API token", path=path),
            msg("write only the value that 'pveum user token add' prints"),
        )
    return secret


class ProxmoxApi(NamedTuple):
    """All calls return the `data` of the reply, and raise FenceFailed. A deadline is a time of `time.monotonic`."""

    server: HttpsServer
    token: str
    password_file: str

    def get_object(self, path: str, deadline: float) -> dict[str, Any]:
        return self._call("GET", path, None, dict, deadline)

    def get_list(self, path: str, deadline: float) -> list[dict[str, Any]]:
        return [item for item in self._call("GET", path, None, list, deadline) if isinstance(item, dict)]

    def start_task(self, path: str, form: Mapping[str, int], deadline: float) -> str:
        """Return the ID of the task, which can still fail."""
        return self._call("POST", path, urlencode(form).encode(), str, deadline)

    def _call(self, method: str, path: str, body: bytes | None, expected: type[_Data], deadline: float) -> _Data:
        headers = {"Authorization": f"PVEAPIToken={self.token}={read_token_secret(self.password_file)}"}
        if body:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        response = self.server.request(method, "/api2/json" + path, headers, body, deadline)
        if response.status != 200:
            raise self._describe_refusal(f"{method} {path}", response)
        try:
            data = json.loads(response.body)["data"]
        except (ValueError, LookupError, TypeError, RecursionError):
            data = None
        if not isinstance(data, expected):
            raise FenceFailed(
                msg(
                    "{name}: {authority} sends an unexpected reply to {method} {path}",
                    name=self.server.name,
                    authority=self.server.authority,
                    method=method,
                    path=path,
                ),
                msg("check that it is a Proxmox VE host"),
                quote_trusted(response.body, 60),
            )
        return data

    def _describe_refusal(self, request: str, response: Response) -> FenceFailed:
        name, host = self.server.name, self.server.host
        # All versions put the cause into the reason phrase. Only recent ones repeat it in the body.
        detail = msg("status {status} {output}", status=response.status, output=quote_trusted(response.reason, 300))
        if response.status == 401:
            return LoginRefused(
                msg(
                    "{name}: {host} rejects token {token} or the secret in {password_file}",
                    name=name,
                    host=host,
                    token=self.token,
                    password_file=self.password_file,
                ),
                msg("check that the token exists and has not expired"),
                detail,
            )
        if response.status == 403:
            return FenceFailed(
                msg("{name}: token {token} lacks a privilege", name=name, token=self.token),
                msg("grant it to both the token and its user"),
                detail,
            )
        if response.status in _FORWARDING_FAILURES:
            return NoAnswer(
                msg(
                    "{name}: {host} cannot reach the guest's host for {request}", name=name, host=host, request=request
                ),
                msg("check the hypervisor and the network to it"),
                detail,
            )
        error_class = ParameterRefused if response.status == 400 else FenceFailed
        return error_class(msg("{name}: {host} refused {request}", name=name, host=host, request=request), "", detail)
