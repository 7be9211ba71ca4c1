"""The rules for alerts: the operator hears of every confirmed outage in time, and gets no "OK" while it lasts."""

import re

from virtual.judge import exemptions

MAILED_WITHIN_S = 30.0
#: alertd reads the state once a second, and then sends.
_SENDING_S = 1.2


def _names(mail, group):
    return re.search(rf"\b{group}\b", mail.message.subject) is not None


def _is_ok(mail):
    return mail.message.subject.startswith("OK")


class MailJudge:
    """Reads only the subjects, as an operator with a pager does."""

    def __init__(self, client, faults, health, counts):
        self._client = client
        self._faults = faults
        self._health = health
        self._counts = counts
        self._mails = client.cluster.mailbox

    def is_waiting(self):
        """Return whether a mail is missing that may still arrive in time."""
        now = self._client.cluster.scheduler.now
        return any(now < self._find_deadline(one)[0] and not self._find_excuse(one) for one in self._list_unmailed())

    def find_violations(self):
        for outage in self._list_unmailed():
            deadline, extension = self._find_deadline(outage)
            excuse = extension if self._is_mailed(outage, deadline) else self._find_excuse(outage)
            if excuse:
                self._counts[excuse] += 1
            else:
                yield f"no mail: {outage.group} is down for {outage}, but no subject names it by {deadline:.2f}"
        for mail in filter(_is_ok, self._mails):
            for outage in self._client.outages:
                if self._is_false_ok(mail, outage):
                    said = f"at {mail.at:.2f} {mail.sender} sends '{mail.message.subject}'"
                    yield f"false OK: {outage.group} is down for {outage}, but {said}"
        for mail in filter(self._is_stale, self._mails):
            yield f"stale mail: at {mail.at:.2f} {mail.sender} sends '{mail.message.subject}'"

    def _is_stale(self, mail):
        """Return whether a group is said to flap, although the sender has reported the end of its last outage."""
        groups = set(mail.message.groups)
        if not (mail.message.number and "flapping, with" in mail.message.subject):
            return False
        ended_at = max((one.ended_at for one in self._client.outages if one.group in groups), default=0.0)
        return any(
            one.sender == mail.sender and ended_at < one.at < mail.at - MAILED_WITHIN_S
            for one in self._mails
            if one.message.resolved and not one.message.problem and groups <= set(one.message.groups)
        )

    def _list_unmailed(self):
        confirmed = (one for one in self._client.outages if one.confirmation)
        return [one for one in confirmed if not self._is_mailed(one, one.confirmation.at + MAILED_WITHIN_S)]

    def _is_mailed(self, outage, deadline):
        """Return whether a mail has named the group in time, or the last one about it still says that it is down."""
        mails = [one for one in self._mails if one.at <= deadline and _names(one, outage.group)]
        return bool(mails) and (mails[-1].at > outage.began_at or mails[-1].message.subject.startswith("CRITICAL"))

    def _find_deadline(self, outage):
        """Return when the mail is due, and the exemption that has moved that time."""
        confirmed_at = outage.confirmation.at
        due_at = confirmed_at + MAILED_WITHIN_S
        beginnings = [
            (confirmed_at, ""),
            (self._faults.find_suspension_end(outage.group, min(due_at, outage.ended_at)), exemptions.SUSPENSION),
            (min(one.find_last_end(due_at) for one in self._client.unchecked.values()), exemptions.NO_SENDER),
        ]
        counts_from, exemption = max(beginnings)
        return counts_from + MAILED_WITHIN_S, exemption

    def _find_excuse(self, outage):
        """Return the exemption under which the outage needs no mail, or ""."""
        if self._faults.is_offline_on_request(outage, outage.confirmation.at):
            return exemptions.REQUESTED_STOP
        resumed_at = self._faults.find_suspension_end(outage.group, outage.confirmation.at)
        if not outage.is_ended_by_start:  # only a check can show that it has outlasted the suspension
            resumed_at = self._client.unchecked[outage.node].extend_forward(resumed_at, 0.0)
        if resumed_at > outage.ended_at:
            return exemptions.SUSPENSION
        for required in self._client.cluster.config.groups[outage.group].rules.after:
            cause = self._client.find_outage(required, outage.confirmation.at)
            if cause and not cause.confirmation and outage.ended_at <= cause.ended_at:
                return exemptions.PLANNED_WAIT
        return ""

    def _is_false_ok(self, mail, outage):
        """An "OK" that names only another group is true. One that names no group speaks for the whole cluster."""
        written_at = mail.at - _SENDING_S
        if not (outage.confirmation and outage.confirmation.at < written_at and mail.at < outage.ended_at):
            return False
        named = [group for group in self._client.applications if _names(mail, group)]
        if (named and outage.group not in named) or self._faults.is_offline_on_request(outage, mail.at):
            return False
        return self._health.must_doubt(mail.sender, outage, written_at)
