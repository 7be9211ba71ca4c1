"""The options that give a new node or quorum device its site."""

import click

from sundog.config.fields import BadValue, Name


def parse_site(context: click.Context, option: click.Parameter, value: str | None) -> str:
    try:
        return "" if value is None else str(Name.parse(value.strip()))
    except BadValue as error:
        raise click.BadParameter(str(error)) from error


site_option = click.option("--site", callback=parse_site, metavar="SITE", help="The site of the new node.")
home_site_option = click.option(
    "--home-site",
    callback=parse_site,
    metavar="SITE",
    help="The site of the present nodes, if they have none yet. Default: main.",
)
votes_option = click.option(
    "--votes",
    type=click.IntRange(0, 1),
    help="The votes of the new node. Default: 0 at a standby site without votes, else 1.",
)
