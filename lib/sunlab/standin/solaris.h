/* The stand-in libraries' interface, with the numbers and layouts of illumos. abi.txt lists the real headers. */
#ifndef SUNLAB_SOLARIS_H
#define SUNLAB_SOLARIS_H
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* uadmin(2) */
enum { A_REBOOT = 1, A_SHUTDOWN = 2, A_FREEZE = 3, A_REMOUNT = 4, A_DUMP = 5, A_FTRACE = 15, A_CONFIG = 23 };
enum { AD_HALT = 0, AD_BOOT = 1, AD_IBOOT = 2, AD_POWEROFF = 6, AD_NOSYNC = 7, AD_FASTREBOOT = 8 };
int uadmin(int command, int function, uintptr_t mdep);

/* dkio(4I) */
enum { DKIOCFLUSHWRITECACHE = 0x0422 };

/* priv_set(3C), priv_str_to_set(3C), getppriv(2), getpflags(2) */
enum { PRIV_SET = 2, PRIV_AWARE = 0x2, PRIV_AWARE_RESET = 0x40 };
typedef struct privileges priv_set_t;
int priv_ineffect(const char *privilege);

/* getprojent(3PROJECT) */
typedef int projid_t;
struct project {
    char *pj_name;
    projid_t pj_projid;
};

/* Takes on the credentials of a "user" or a "project". If that fails, `answer` may have a message for the user. */
enum { SUNLAB_ANSWER_BYTES = 256 };
int sunlab_take_credentials(const char *kind, const char *name, char answer[SUNLAB_ANSWER_BYTES]);

/* setsockopt(3SOCKET) */
enum { SO_EXCLBIND = 0x1015 };

/* getzoneid(3C), getpeerucred(3C), ucred_get(3C) */
enum { GLOBAL_ZONEID = 0 };
typedef int zoneid_t;
typedef struct credentials ucred_t;
zoneid_t getzoneid(void);
int getpeerucred(int descriptor, ucred_t **credentials);
uid_t ucred_geteuid(const ucred_t *credentials);
zoneid_t ucred_getzoneid(const ucred_t *credentials);
void ucred_free(ucred_t *credentials);

/* getextmntent(3C) */
struct extmnttab {
    char *mnt_special, *mnt_mountp, *mnt_fstype, *mnt_mntopts, *mnt_time;
    unsigned int mnt_major, mnt_minor;
};
int getextmntent(FILE *table, struct extmnttab *entry, size_t size);

/* ct_status_read(3CONTRACT) */
enum { CTD_COMMON = 0, CTD_FIXED = 1, CTD_ALL = 2 };

/* libdlpi(3LIB) */
enum { DL_OUTSTATE = 3, DL_SYSERR = 4, DL_CURR_PHYS_ADDR = 2, DLPI_PHYSADDR_MAX = 64 };
enum { DLPI_SUCCESS = 10000, DLPI_EINVAL = 10001, DLPI_ENOLINK = 10003, DLPI_EINHANDLE = 10005, DLPI_ETIMEDOUT = 10006 };
typedef struct link *dlpi_handle_t;

/* pam(3PAM) */
enum { PAM_SUCCESS = 0, PAM_SYSTEM_ERR = 4, PAM_BUF_ERR = 5, PAM_CONV_ERR = 6, PAM_PERM_DENIED = 7, PAM_AUTH_ERR = 9,
       PAM_NEW_AUTHTOK_REQD = 10, PAM_USER_UNKNOWN = 13, PAM_ACCT_EXPIRED = 17 };
enum { PAM_PROMPT_ECHO_OFF = 1, PAM_PROMPT_ECHO_ON = 2, PAM_ERROR_MSG = 3, PAM_TEXT_INFO = 4, PAM_MAX_NUM_MSG = 32 };
enum { PAM_USER = 2, PAM_TTY = 3, PAM_RHOST = 4, PAM_CONV = 5, PAM_DISALLOW_NULL_AUTHTOK = 1, PAM_ESTABLISH_CRED = 1 };
struct pam_message {
    int msg_style;
    char *msg;
};
struct pam_response {
    char *resp;
    int resp_retcode;
};
struct pam_conv {
    int (*conv)(int, struct pam_message **, struct pam_response **, void *);
    void *appdata_ptr;
};
#endif
