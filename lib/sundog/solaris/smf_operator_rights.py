"""Lets the operators of a group use `svcadm enable -t` and `svcadm disable -t` on the group's instance.

On illumos, svcadm writes general_ovr/comment together with general_ovr/enabled, and general/action_authorization
covers only the latter. So its authorisations are copied to general_ovr/modify_authorization. The right to set values
would not do, because both properties are absent after a boot and after a permanent disable.

general_ovr lasts until the next boot, and holds nothing else that SMF reads. But its authorisations are themselves
among the properties that an operator can write, so they are restored whenever a user loses a right.
"""

from sundog.errors import SundogError
from sundog.fmris import GROUP_PREFIX
from sundog.solaris import smf, svccfg
from sundog.system.log import log
from sundog.system.run import Run

PROPERTIES = ("general_ovr/modify_authorization", "general_ovr/value_authorization")


def sync_operator_rights(run: Run) -> None:
    """Copy the authorisations of every group's instance. A failure is only logged, because no group depends on it."""
    try:
        wanted = smf.read_property_of_instances(run, "general/action_authorization", f"{GROUP_PREFIX}*", current=True)
        if not wanted:
            return
        present = svccfg.add_instances(run, list(wanted), existing=wanted.keys())
        lines = []
        for fmri, names in wanted.items():
            lines.append(f"select {fmri}")
            if "general_ovr" not in present[fmri]:
                lines.append("addpg general_ovr framework P")
            values = " ".join(map(smf.quote_value, names.split()))
            lines += [f"setprop {name} = astring: ({values})" for name in PROPERTIES]
        svccfg.run_batch(run, "".join(f"{line}\n" for line in lines))
    except SundogError as error:
        log(f"sundog: warning: cannot update who may enable and disable groups with svcadm: {error}")
