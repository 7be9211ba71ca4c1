"""The numbers and layouts that the product uses with ctypes are those of lib/sunlab/standin/abi.txt."""

import ctypes

from sundog.console.login import pam
from sundog.failfast import host_reset, server
from sundog.net import heartbeat_links
from sundog.quorum.disk import _cache_flush
from sundog.solaris import _contract_status
from sundog.solaris.net.address_conflicts import Dlpi
from sundog.solaris.storage._mount_entries import MountEntry
from sundog.system import login, spawn
from sunlab.standin import abi, build


def test_the_product_uses_the_numbers_and_layouts_of_the_headers():
    ours = {
        "A_REBOOT": host_reset.EXPIRY_ACTIONS["reset"][0],
        "A_DUMP": host_reset.EXPIRY_ACTIONS["panic"][0],
        "AD_BOOT": host_reset.EXPIRY_ACTIONS["panic"][1],
        "AD_POWEROFF": host_reset.EXPIRY_ACTIONS["halt"][1],
        "AD_NOSYNC": host_reset.NOSYNC[1],
        "GLOBAL_ZONEID": host_reset.GLOBAL_ZONEID,
        "MCL_CURRENT | MCL_FUTURE": server.LOCK_ALL_MEMORY,
        "DKIOCFLUSHWRITECACHE": _cache_flush.DKIOCFLUSHWRITECACHE,
        "SO_EXCLBIND": heartbeat_links.SO_EXCLBIND,
        "POSIX_SPAWN_SETPGROUP": spawn._SETPGROUP,
        "POSIX_SPAWN_SETSIGDEF": spawn._SETSIGDEF,
        "POSIX_SPAWN_SETSCHEDULER": spawn._SETSCHEDULER,
        **{
            f"sizeof({kind}) <= {spawn._OBJECT_BYTES}": 1
            for kind in ("posix_spawnattr_t", "posix_spawn_file_actions_t", "sigset_t", "struct sched_param")
        },
        **{f"sizeof({kind})": ctypes.sizeof(ctypes.c_int) for kind in ("pid_t", "uid_t", "zoneid_t")},
        "DL_CURR_PHYS_ADDR": Dlpi.CURRENT_PHYSICAL_ADDRESS,
        "DL_SYSERR": Dlpi.SYSTEM_ERROR,
        "DLPI_SUCCESS": Dlpi.SUCCESS,
        "DLPI_ETIMEDOUT": Dlpi.TIMED_OUT,
        "DLPI_PHYSADDR_MAX": Dlpi.MAX_ADDRESS_BYTES,
        "sizeof(dlpi_handle_t)": ctypes.sizeof(ctypes.c_void_p),
        "PAM_CONV_ERR": pam._SUN_CONV_ERR,
        "PAM_PROMPT_ECHO_OFF": pam._PROMPT_ECHO_OFF,
        "PAM_PROMPT_ECHO_ON": pam._PROMPT_ECHO_ON,
        "PAM_TTY": pam._TTY,
        "PAM_RHOST": pam._RHOST,
        "PAM_DISALLOW_NULL_AUTHTOK": pam._DISALLOW_NULL_AUTHTOK,
        "PAM_SUCCESS": pam._SUCCESS,
        "PAM_ESTABLISH_CRED": login._ESTABLISH_CRED,
        "PAM_ERROR_MSG": login._ERROR_MSG,
        "PAM_TEXT_INFO": login._TEXT_INFO,
        "sizeof(struct pam_message)": ctypes.sizeof(pam.PamMessage),
        "offsetof(struct pam_message, msg)": pam.PamMessage.text.offset,
        "sizeof(struct pam_response)": ctypes.sizeof(pam._Response),
        "offsetof(struct pam_response, resp_retcode)": pam._Response.code.offset,
        "sizeof(struct pam_conv)": ctypes.sizeof(pam._Conversation),
        "offsetof(struct pam_conv, appdata_ptr)": pam._Conversation.argument.offset,
        "sizeof(struct extmnttab)": ctypes.sizeof(MountEntry),
        "offsetof(struct extmnttab, mnt_mountp)": MountEntry.place.offset,
        "offsetof(struct extmnttab, mnt_fstype)": MountEntry.kind.offset,
        "offsetof(struct extmnttab, mnt_mntopts)": MountEntry.options.offset,
        "CTD_ALL": _contract_status.CTD_ALL,
        "PRIV_SET": login._PRIV_SET,
        "PRIV_AWARE": login._PRIV_AWARE,
        "PRIV_AWARE_RESET": login._PRIV_AWARE_RESET,
        "offsetof(struct project, pj_name)": 0,
    }
    assert ours == {fact.expression: fact.value for fact in abi.read_facts()}


def test_the_lab_has_every_header_that_the_table_names():
    from_linux = {"sched.h", "signal.h", "spawn.h", "sys/mman.h", "sys/socket.h", "sys/types.h"}
    assert {fact.header for fact in abi.read_facts()} - from_linux == set(build.HEADERS)
