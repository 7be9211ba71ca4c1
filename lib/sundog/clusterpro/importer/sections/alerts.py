"""Converts mail reports and SNMP traps into alerts."""

import re

from sundog.clusterpro.importer.draft import Draft
from sundog.clusterpro.importer.elements import Element
from sundog.clusterpro.importer.passwords import convert_password
from sundog.messages import msg

SENDMAIL = "/usr/lib/sendmail"
MAX_TRAP_RECEIVERS = 32


def convert_alerts(draft: Draft) -> None:
    _convert_mail(draft, draft.root.child("cluster/mail"))
    for number, receiver in enumerate(draft.root.all("cluster/trap/snmpsrv")[:MAX_TRAP_RECEIVERS], 1):
        _convert_trap(draft, receiver, f"snmp{number}")
    for element in (*draft.root.all("messages"), *draft.root.all("cluster/messages")):
        element.mark_unsupported(
            msg("Sundog selects alerts by kind, not by NEC's message numbers"),
            msg("set 'when' for each alert, and add an alert of type command for a command: docs/reference/alerts.md"),
        )
    lamps = [device for device in draft.root.all("server/device") if device.child("type").text == "dn1000s"]
    for element in (*draft.root.all("alertservice"), *draft.root.all("cluster/dn1000s"), *lamps):
        element.mark_unsupported(
            msg("Sundog does not drive a warning light by rsh"),
            msg("add an alert of type patlite, or one of type command"),
        )


def _convert_mail(draft: Draft, mail: Element) -> None:
    address = mail.child("address")
    recipients = [word for word in re.split(r"[\s,;]+", address.text) if word]
    if not recipients:
        mail.mark_unsupported(msg("there is no recipient"))
        return
    path = ("alerts", "mail")
    draft.set(path, {"type": "mail"}, mail)
    draft.set((*path, "to"), recipients, address)
    address.mark_carried((*path, "to"))
    mail.child("subject").mark_unsupported(
        msg("the subject states the severity and what happened"), msg("adapt your mail filters")
    )
    method = mail.child("sendtype")
    method.mark_carried(path)
    servers = sorted(mail.all("smtp/smtpsrv"), key=lambda server: draft.read_number(server.child("priority"), 0))
    if method.text.upper() != "SMTP" or not servers:
        draft.set((*path, "sendmail"), SENDMAIL)
        mail.child("smtp").mark_unsupported(msg("mail is handed to the host's mail system"))
        return
    _convert_mail_server(draft, servers[0])
    for server in servers[1:]:
        server.mark_unsupported(
            msg("an alert has one server, and queues mail while it is down"), msg("add a second mail alert")
        )
        draft.add_difference(server, path)
    for tag in ("charset", "subencode", "timeout"):
        mail.child(f"smtp/{tag}").mark_unsupported(msg("Sundog sends UTF-8, with its own timeouts"))


def _convert_mail_server(draft: Draft, server: Element) -> None:
    path = ("alerts", "mail")
    server.child("priority").mark_carried(path)
    draft.copy_required(server.child("srvname"), (*path, "server"), msg("the mail server"))
    draft.copy_number(server.child("port"), (*path, "port"), 25, 1, 65535)
    draft.copy_text(server.child("senderaddress"), (*path, "sender"))
    server.child("auth").mark_carried(path)
    if draft.read_switch(server.child("auth"), False):
        draft.copy_required(server.child("username"), (*path, "user"), msg("the user for the mail server"))
        convert_password(draft, server.child("passwd"), (*path, "password_file"), "mail-password", is_encrypted=True)
        text = msg("Sundog logs in only after STARTTLS, with a method that the server offers")
        for tag in ("auth", "authmethod"):
            server.child(tag).mark_changed(path, text, msg("run 'sundog alert test'"))
    else:
        for tag in ("authmethod", "username", "passwd"):
            server.child(tag).mark_unsupported(msg("the login is turned off"))


def _convert_trap(draft: Draft, receiver: Element, name: str) -> None:
    path = ("alerts", name)
    draft.set(path, {"type": "snmp", "kind": "trap"}, receiver)
    draft.copy_required(receiver.child("srvname"), (*path, "server"), msg("the SNMP manager"))
    draft.copy_number(receiver.child("port"), (*path, "port"), 162, 1, 65535)
    version = receiver.child("snmpver")
    if version.text.lower() in ("", "v2c"):
        version.mark_carried(path)
    else:
        version.mark_changed(path, msg("Sundog sends SNMP v2c"), msg("check that the manager accepts it"))
    community = receiver.child("snmpcom")
    if community.text in ("", "public"):
        community.mark_carried(path, msg("it is the default"))
    else:
        convert_password(draft, community, (*path, "community_file"), f"{name}-community", is_encrypted=False)
    receiver.mark_changed(
        path, msg("the traps have other OIDs than NEC's"), msg("adapt the manager: docs/reference/alerts.md")
    )
