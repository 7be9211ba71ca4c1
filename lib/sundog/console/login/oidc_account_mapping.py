"""Maps the claims of an OpenID Connect provider to an account on the clusters' hosts, or to rights."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from sundog.console.settings import OidcProvider
from sundog.control.rights import CONSOLE_USER, LEVELS, Rights
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import clean

Claims = Mapping[str, Any]
_MAX_PERSON_LENGTH = 100


class MappedLogin(NamedTuple):
    """An account and the provider's name for the `person`.

    The journal needs both, because people may share an account. A person without an account has `memberships`, which
    are keys of `oidc.rights`, and the console's own account, which has no rights.
    """

    account: str
    person: str
    memberships: tuple[str, ...] = ()


class PersonNotMapped(SundogError):
    """The provider has authenticated `person`, but console.yaml gives that person neither an account nor rights."""

    def __init__(self, person: str, reason: SundogError) -> None:
        super().__init__(reason.what, reason.remedy)
        self.person = person


def choose_account(provider: OidcProvider, claims: Claims) -> MappedLogin:
    """Return the account for these claims, or raise `PersonNotMapped` if there is none.

    An entry of `users` takes precedence over the first entry of `groups` of which the user is a member, and that entry
    takes precedence over `rights`.
    """
    name = _trusted_name(provider, claims)
    person = clean(name or f"subject {claims['sub']}", _MAX_PERSON_LENGTH)
    memberships = _memberships(provider, claims) or []
    account = _own_account(provider, name)
    if account is None:
        account = next((provider.groups[group] for group in provider.groups if group in memberships), None)
    if account is not None:
        return MappedLogin(account, person)
    granted = tuple(group for group in provider.rights if group in memberships)
    if not granted:
        raise PersonNotMapped(person, _explain_refusal(provider, claims))
    return MappedLogin(CONSOLE_USER, person, granted)


def granted_rights(provider: OidcProvider, memberships: Iterable[str], cluster: str | None) -> Rights:
    """Return the sum of the rights that these groups have in a cluster, or with None, in all clusters alike."""
    grants = [provider.rights[group] for group in memberships if group in provider.rights]
    grants = [grant for grant in grants if not grant.clusters or cluster in grant.clusters]
    level = max((grant.right for grant in grants), key=LEVELS.index, default="")
    return Rights.from_level(level, (group for grant in grants for group in grant.groups))


def is_mapped(provider: OidcProvider, login: MappedLogin) -> bool:
    """Return whether the settings can still give the result of an earlier login."""
    if login.memberships:
        return any(group in provider.rights for group in login.memberships)
    return login.account in (_own_account(provider, login.person), *provider.groups.values())


def needs_groups(provider: OidcProvider, claims: Claims) -> bool:
    """Return whether the account depends on the user's groups, and these claims do not list them."""
    has_own_account = _own_account(provider, _trusted_name(provider, claims)) is not None
    return bool(provider.groups or provider.rights) and not has_own_account and _memberships(provider, claims) is None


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


def _own_account(provider: OidcProvider, name: str) -> str | None:
    if provider.claim == "email":
        return {address.lower(): account for address, account in provider.users.items()}.get(name)
    return provider.users.get(name)


def _memberships(provider: OidcProvider, claims: Claims) -> list[Any] | None:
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
    uses_groups = provider.groups or provider.rights
    if uses_groups and _memberships(provider, claims) is None:
        # Beyond 200 groups, Entra ID sends only a reference (OpenID Connect Core, section 5.6.2).
        referenced = claims.get("_claim_names")
        if isinstance(referenced, dict) and provider.groups_claim in referenced:
            return SundogError(
                msg("{user} is in too many groups for the provider to list them", user=name or claims["sub"]),
                msg("have the provider send only the groups that are assigned to this application"),
            )
        return SundogError(
            msg(
                "the provider sends no claim '{groups_claim}' for {user}",
                groups_claim=provider.groups_claim,
                user=name or claims["sub"],
            ),
            msg("have the provider send the groups, and check oidc.groups_claim and oidc.scopes"),
        )
    if uses_groups:
        return SundogError(
            msg(
                "{user} has no account here, and is in none of oidc.groups and oidc.rights", user=name or claims["sub"]
            ),
            msg("join such a group at the provider, or have root add an entry to console.yaml"),
        )
    if not isinstance(name, str):
        return SundogError(
            msg("the provider sends no claim '{claim}'", claim=provider.claim), msg("set oidc.claim in console.yaml")
        )
    if not _trusted_name(provider, claims):
        return SundogError(
            msg("the provider has not verified {user}", user=name),
            msg("verify it there, or use 'claim: sub'; with Entra ID, 'claim: oid'"),
        )
    return SundogError(
        msg("{user} has no account here", user=name), msg("ask root to add it to oidc.users in console.yaml")
    )
