"""A blocking OpenID Connect client: the authorisation code flow with PKCE, as a confidential client.

The ID token comes directly from the provider over verified TLS, which OpenID Connect Core 3.1.3.7 accepts in place of
checking its signature. No compiled cryptography is therefore needed. A token from the browser is never accepted.
"""

import base64
import hashlib
import http.client
import json
import time
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote_plus, urlencode, urlsplit

from sundog.console.login import oidc_account_mapping
from sundog.console.login.oidc_account_mapping import MappedLogin
from sundog.console.settings import OidcProvider
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.net import bounded_http
from sundog.text import clean

CALLBACK_PATH = "/login/oidc/callback"
_TIMEOUT_S = 10.0
_CLOCK_SKEW_S = 60.0
_DISCOVERY_CACHE_S = 3600.0
_MAX_RESPONSE_BYTES = 1 << 20


def _digest(text: str) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(text.encode()).digest()).rstrip(b"=").decode()


def derive_state(seed: str) -> str:
    """Return the `state` parameter.

    State, nonce and verifier derive from a random seed, kept only in the browser's cookie.
    """
    return _digest(f"state {seed}")


def error_text(answer: Mapping[str, Any]) -> str:
    """Return the error code and description in a response of the provider, or "" if it has neither."""
    return join(": ", (clean(str(answer[key]), 300) for key in ("error", "error_description") if key in answer))


class OidcClient:
    """The client of one provider. Every method may raise `SundogError`."""

    def __init__(self, provider: OidcProvider) -> None:
        self._provider = provider
        self._discovered: dict[str, Any] = {}
        self._discovered_at = float("-inf")

    def login_url(self, seed: str) -> str:
        url = self._endpoint("authorization")
        scopes = dict.fromkeys(("openid", "email", "profile", *self._provider.scopes))
        return (
            url
            + ("&" if "?" in url else "?")
            + urlencode(
                {
                    "response_type": "code",
                    "client_id": self._provider.client_id,
                    "scope": " ".join(scopes),
                    "redirect_uri": self._provider.console_url + CALLBACK_PATH,
                    "state": derive_state(seed),
                    "nonce": _digest(f"nonce {seed}"),
                    "code_challenge": _digest(_digest(f"verifier {seed}")),
                    "code_challenge_method": "S256",
                }
            )
        )

    def user(self, seed: str, code: str) -> MappedLogin:
        """Redeem the code, and map the person who has logged in at the provider to an account."""
        provider = self._provider
        tokens = self._redeem(seed, code)
        claims = self._validate_id_token(str(tokens.get("id_token")), seed)
        # Okta's ID token has the address, but only its userinfo reports that the address is verified.
        if provider.claim not in claims or provider.claim == "email" and "email_verified" not in claims:
            # The address and its verification flag must come from the same source.
            claims.pop("email", None)
            claims.pop("email_verified", None)
            claims.update(self._userinfo(tokens, claims))
        elif oidc_account_mapping.needs_groups(provider, claims):
            claims = {**self._userinfo(tokens, claims), **claims}
        return oidc_account_mapping.choose_account(provider, claims)

    def _userinfo(self, tokens: Mapping[str, Any], claims: Mapping[str, Any]) -> dict[str, Any]:
        userinfo = self._fetch(
            self._endpoint("userinfo"),
            {"Authorization": f"Bearer {tokens.get('access_token')}"},
        )
        if userinfo.get("sub") != claims["sub"]:
            raise SundogError(msg("the provider's userinfo is about another user than its ID token"))
        return userinfo

    def _redeem(self, seed: str, code: str) -> dict[str, Any]:
        provider = self._provider
        url = self._endpoint("token")
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": provider.console_url + CALLBACK_PATH,
            "code_verifier": _digest(f"verifier {seed}"),
        }
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        methods = self._discovered.get("token_endpoint_auth_methods_supported")
        if not methods or "client_secret_basic" in methods:
            pair = f"{quote_plus(provider.client_id)}:{quote_plus(provider.secret)}"
            headers["Authorization"] = "Basic " + base64.b64encode(pair.encode()).decode()
        else:
            form.update(client_id=provider.client_id, client_secret=provider.secret)
        return self._fetch(url, headers, urlencode(form))

    def _validate_id_token(self, token: str, seed: str) -> dict[str, Any]:
        client = self._provider.client_id
        try:
            *parts, signature = token.split(".")
            header, claims = (dict(json.loads(base64.urlsafe_b64decode(part + "=="))) for part in parts)
            audience = claims["aud"] if isinstance(claims["aud"], list) else [claims["aud"]]
            party = claims.get("azp", client if len(audience) == 1 else None)
            faults = [
                (header["alg"] == "none" or not signature, msg("the provider's ID token is not signed")),
                (claims["iss"] != self._discovered["issuer"], msg("the provider's ID token is from another issuer")),
                (client not in audience or party != client, msg("the provider's ID token is for another client")),
                (
                    not time.time() < claims["exp"] + _CLOCK_SKEW_S,
                    msg("the provider's ID token has expired, by the clock of this host"),
                ),
                (
                    time.time() + _CLOCK_SKEW_S < claims.get("nbf", 0),
                    msg("the provider's ID token is not valid yet, by the clock of this host"),
                ),
                (
                    claims.get("nonce") != _digest(f"nonce {seed}"),
                    msg("the provider's ID token belongs to another login"),
                ),
                (not claims["sub"], msg("the provider's ID token has no subject")),
            ]
        except (ValueError, KeyError, TypeError):
            raise SundogError(msg("the provider's ID token is missing, encrypted or incomplete")) from None
        for applies, fault in faults:
            if applies:
                raise SundogError(fault)
        return claims

    def _endpoint(self, name: str) -> str:
        issuer = self._provider.issuer.rstrip("/")
        if time.monotonic() > self._discovered_at + _DISCOVERY_CACHE_S:
            metadata = self._fetch(issuer + "/.well-known/openid-configuration", {})
            if str(metadata.get("issuer")).rstrip("/") != issuer:
                raise SundogError(
                    msg("the provider's issuer is {issuer}", issuer=metadata.get("issuer")),
                    msg("set oidc.issuer in console.yaml"),
                )
            self._discovered = metadata
            self._discovered_at = time.monotonic()
        url = str(self._discovered.get(f"{name}_endpoint"))
        if not url.startswith("https://"):
            raise SundogError(msg("{issuer} names no {name} endpoint with HTTPS", issuer=issuer, name=name))
        return url

    def _fetch(self, url: str, headers: Mapping[str, str], form: str | None = None) -> dict[str, Any]:
        """Send a request, and return its JSON response.

        Redirects are not followed: they would send the secret elsewhere.
        """
        try:
            parts = urlsplit(url)
            connection = http.client.HTTPSConnection(parts.netloc, timeout=_TIMEOUT_S, context=self._provider.trust)
            response = bounded_http.request(
                connection,
                "POST" if form else "GET",
                parts._replace(scheme="", netloc="").geturl(),
                {"Accept": "application/json", **headers},
                form,
                deadline=time.monotonic() + _TIMEOUT_S,
                max_bytes=_MAX_RESPONSE_BYTES,
            )
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise SundogError(
                msg("{url} does not respond: {error}", url=url, error=error), msg("check oidc.issuer and oidc.ca_file")
            ) from None
        try:
            answer = dict(json.loads(response.body))
        except (ValueError, TypeError):
            answer = {"error": msg("not a JSON object")}
        if response.status != 200 or "error" in answer:
            raise SundogError(
                msg(
                    "{url} returned {status}: {output}",
                    url=url,
                    status=response.status,
                    output=error_text(answer) or response.reason,
                ),
                msg("check oidc in console.yaml"),
            )
        return answer
