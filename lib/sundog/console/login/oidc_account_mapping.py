"""Maps the claims of an OpenID Connect provider to an account on the clusters' hosts."""

from typing import Any, Mapping, NamedTuple, Optional

from sundog.console.settings import OidcProvider
from sundog.errors import SundogError
from sundog.text import clean

Claims = Mapping[str, Any]
_MAX_PERSON_LENGTH = 100


class MappedLogin(NamedTuple):
    """An account and the provider's name for the `person`.

    The journal needs both, because people may share an account.
    """

    account: str
    person: str


def choose_account(provider: OidcProvider, claims: Claims) -> MappedLogin:
    """Return the account for these claims, or raise `SundogError` if there is none.

    An entry of `users` takes precedence over the first entry of `groups` of which the user is a member.
    """
    name = _trusted_name(provider, claims)
    account = _own_account(provider, name)
    if account is None:
        memberships = _memberships(provider, claims) or []
        account = next((provider.groups[group] for group in provider.groups if group in memberships), None)
    if account is None:
        raise _explain_refusal(provider, claims)
    return MappedLogin(account, clean(name or f"subject {claims['sub']}", _MAX_PERSON_LENGTH))


def needs_groups(provider: OidcProvider, claims: Claims) -> bool:
    """Return whether the account depends on the user's groups, and these claims do not list them."""
    has_own_account = _own_account(provider, _trusted_name(provider, claims)) is not None
    return bool(provider.groups) and not has_own_account and _memberships(provider, claims) is None


def _trusted_name(provider: OidcProvider, claims: Claims) -> str:
    """Return the value of the claim that names users, or "" if it is missing or is an unverified address."""
    name = claims.get(provider.claim)
    if not isinstance(name, str):
        return ""
    if provider.claim != "email":
        return name
    if claims.get("email_verified") not in (True, "true"):
        return ""
    return name.lower() if name.isascii() else name


def _own_account(provider: OidcProvider, name: str) -> Optional[str]:
    if provider.claim == "email":
        return {address.lower(): account for address, account in provider.users.items()}.get(name)
    return provider.users.get(name)


def _memberships(provider: OidcProvider, claims: Claims) -> Optional[list[Any]]:
    """Return the user's groups, or None if the claim is missing.

    Dots select a nested claim, such as Keycloak's roles.
    """
    value: Any = claims
    for key in [provider.groups_claim] if provider.groups_claim in claims else provider.groups_claim.split("."):
        value = value.get(key) if isinstance(value, dict) else None
    if isinstance(value, str):
        return [value]
    return value if isinstance(value, list) else None


def _explain_refusal(provider: OidcProvider, claims: Claims) -> SundogError:
    name = claims.get(provider.claim)
    if provider.groups and _memberships(provider, claims) is None:
        return SundogError(
            f"the provider sends no claim '{provider.groups_claim}' for {name or claims['sub']}",
            "have the provider send the groups, and check oidc.groups_claim and oidc.scopes",
        )
    if provider.groups:
        return SundogError(
            f"{name or claims['sub']} has no account here, and is in none of oidc.groups",
            "join such a group at the provider, or have root add an entry to console.yaml",
        )
    if not isinstance(name, str):
        return SundogError(f"the provider sends no claim '{provider.claim}'", "set oidc.claim in console.yaml")
    if not _trusted_name(provider, claims):
        return SundogError(
            f"the provider has not verified {name}", "verify it there, or use 'claim: sub'; with Entra ID, 'claim: oid'"
        )
    return SundogError(f"{name} has no account here", "ask root to add it to oidc.users in console.yaml")
