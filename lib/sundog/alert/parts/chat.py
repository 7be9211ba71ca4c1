"""Builds the request bodies of chat services. Text is escaped, so that it cannot add formatting or mention users."""

import hashlib
import re
from typing import Any

from sundog.alert import Message
from sundog.alert.parts.sanitize import json_size, truncate_to_fit

_ZERO_WIDTH_SPACE = "\u200b"
#: Block Kit's limits, in characters.
_SLACK_HEADER = 150
_SLACK_SECTION = 3000
#: Teams takes about 28 KB, and Google Chat 32,000 bytes. These leave room for the rest of the request.
_SUBJECT_BYTES = 2000
_TEXT_BYTES = 12000
_TEAMS_LINES = 60
_TEAMS_COLOURS = {"critical": "attention", "warning": "warning", "unknown": "warning", "ok": "good"}


def slack(message: Message) -> dict[str, Any]:
    """Build the body for a Slack incoming webhook. Notifications show `text`, and the channel shows the blocks."""

    def plain_text(text: str, limit: int) -> dict[str, Any]:
        return {"type": "plain_text", "text": truncate_to_fit(text, limit, _escape_for_slack), "emoji": False}

    header = plain_text(message.subject, _SLACK_HEADER)
    text = message.text.strip()
    if not text or header["text"] != _escape_for_slack(message.subject):
        text = f"{message.headline}\n\n{text}".strip()
    return {
        "text": truncate_to_fit(message.subject, _SLACK_SECTION, _escape_for_slack),
        "mrkdwn": False,
        "blocks": [{"type": "header", "text": header}, {"type": "section", "text": plain_text(text, _SLACK_SECTION)}],
    }


def teams(message: Message) -> dict[str, Any]:
    """Build an Adaptive Card for a Teams workflow. It uses text runs, because a TextBlock would interpret Markdown."""

    def paragraph(text: str, spacing: str, **style: str) -> dict[str, Any]:
        return {"type": "RichTextBlock", "spacing": spacing, "inlines": [{"type": "TextRun", "text": text, **style}]}

    subject = truncate_to_fit(message.subject, _SUBJECT_BYTES, _escape_for_teams, json_size)
    body = [paragraph(subject, "none", weight="bolder", color=_TEAMS_COLOURS.get(message.level, "default"))]
    lines = truncate_to_fit(message.text, _TEXT_BYTES, _escape_for_teams, json_size).split("\n")
    if len(lines) > _TEAMS_LINES:
        lines = [*lines[:_TEAMS_LINES], "..."]
    for previous, line in zip(["", *lines], lines):
        if line:
            body.append(paragraph(line, "none" if previous else "medium"))
    card = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.2",
        "body": body,
        "msteams": {"width": "Full"},
    }
    return {
        "type": "message",
        "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}],
    }


def google_chat(message: Message) -> dict[str, Any]:
    """Build a Google Chat text message. Its markup has no escapes, so the subject and text are sent as code."""
    subject = truncate_to_fit(message.subject, _SUBJECT_BYTES, _escape_for_google_chat, json_size)
    text = truncate_to_fit(message.text.strip(), _TEXT_BYTES, _escape_for_google_chat, json_size)
    thread = hashlib.sha256(f"{message.cluster}/{message.incident}".encode()).hexdigest()[:32]
    return {"text": f"`{subject}`\n```\n{text}\n```", "thread": {"threadKey": thread}}


def _without_mentions(text: str) -> str:
    """Break up mentions. Servers that accept Slack's format, such as Mattermost, treat a plain @all as a mention."""
    return re.sub(r"(?<![A-Za-z0-9])@(?=\w)", f"@{_ZERO_WIDTH_SPACE}", text)


def _escape_for_slack(text: str) -> str:
    return _without_mentions(text).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def _escape_for_teams(text: str) -> str:
    """Break up <at> tags, and the date functions of cards, which begin with two braces."""
    return re.sub(r"<(?=/?at\b)|\{(?=\{)", rf"\g<0>{_ZERO_WIDTH_SPACE}", text, flags=re.IGNORECASE)


def _escape_for_google_chat(text: str) -> str:
    """Replace backquotes, which would end the code, and angle brackets, which begin mentions and links."""
    return re.sub(r"<(?=\S)", "\N{SINGLE LEFT-POINTING ANGLE QUOTATION MARK}", text).replace("`", "'")
