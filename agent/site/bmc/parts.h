/* SPDX-License-Identifier: MIT */
/*
 * What the files of bmc/ share. There is one record for each BMC:
 *
 *	pin, vendor, cipher  what was found at the first contact
 *	refused              by the digest of a login: the fault with which it was refused
 *	accepted             by user: a short digest of the login that has worked since the last refusal
 *	systems              by the system's path in the URL, usually "":
 *	  path, uuid, serial, identified  which machine it is, and since when that is known
 *	  overruled                       as keys, the conflicting identities that `trust` has dismissed
 *	  power                           "on", "off" or "changing"
 *	  touched                         it has been on, or was switched, so `serve` does not power it on
 *	  started, netbooted              when it was last powered on for a netboot, and when by `promenade bmc`
 *	  restarting                      when `netboot` began to shut it down, until it is on again
 *	  proof, proved                   the digest on its console, and when reading began
 *	  fault, actionFault, consoleFault  {code, text} of the last survey, action and reading
 */
#ifndef PROMENADE_SITE_BMC_PARTS_H
#define PROMENADE_SITE_BMC_PARTS_H

#include <signal.h>

#include "fetch/fetch.h"
#include "role/rack/bmc_address.h"
#include "site/bmc/bmc.h"

#define BMC_DIGEST_DIGITS 32U
#define BMC_TOUCHED                                                                      \
	RECORD_SITE_BMC "/%s.touched" /* by name, so that `touched` outlasts a new URL */
#define BMC_REPORTS RECORD_SITE_BMC "/reported.json" /* by name: {uuid, mac, serial} */
#define BMC_SURVEY_MS 90000U
#define BMC_UNRECORDED                                                                   \
	2 /* the exit status of a child that could not read or write its record */
#define BMC_STAGGER_MS 2000U /* between two machines that are powered on */
#define BMC_ROUND_MS 400U
#define BMC_JOBS_PER_ROUND                                                               \
	16U /* a rate, so that BMCs which hang take no place from others */

enum bmc_job {
	BMC_SURVEY,
	BMC_TRUST,
	BMC_RETRY,
	BMC_ON,
	BMC_OFF,
	BMC_NETBOOT,
	BMC_CONSOLE,
	BMC_START,
	BMC_ARM,
	BMC_PROVE
};
enum bmc_switch { BMC_SWITCH_ON, BMC_SWITCH_SHUTDOWN, BMC_SWITCH_CUT };
enum bmc_selection {
	BMC_SELECT_ALWAYS,
	BMC_SELECT_AGAIN, /* after a shutdown, which may have cleared the selection */
	BMC_SELECT_UNLESS_CHOSEN /* a device that somebody has selected for the next boot stays */
};

/* Why a child's job has failed. */
struct bmc_failure {
	char code[24], text[ERR_TEXT_MAX];
};

struct bmc_login {
	char user[64], password[256];
	size_t line;
};

/* One child's session. */
struct bmc {
	const struct site *site;
	const struct cluster_machine *machine;
	enum bmc_job job;
	bool is_forced;
	struct bmc_failure *failure; /* NULL in a child of `serve` */
	struct bmc_address address;
	struct bmc_login login;
	int lock;
	json_t *record, *state; /* state is borrowed from the record's systems */
	const char *fault;      /* the code of the last error */
	uint64_t end_ms, pause_ms;
	char uuid[40], serial[64]; /* as just read, and not yet checked */
	bool is_confirmed;         /* by the machine's match or its own report */
	bool knows_power;          /* the last reading has succeeded */
	bool lacks_power_on;       /* by the BMC's own list of what it can do */
	bool uses_console;
	struct redfish *redfish;
};

/* All of them block, and report through bmc_fail(). */
struct bmc_driver {
	/* Sets the session's uuid and serial, and returns the value for `power` in *ret. */
	int (*read)(struct bmc *bmc, const char **ret, struct err *err);
	/* Selects the network for the next boot, and reads the selection back. */
	int (*select_network)(
		struct bmc *bmc, enum bmc_selection selection, struct err *err);
	/* E_NOT_YET: refused, but worth repeating. E_TIMEOUT: the request may have taken effect. */
	int (*switch_power)(struct bmc *bmc, enum bmc_switch how, struct err *err);
};

extern const struct bmc_driver redfish_driver, ipmi_driver;

/* Appends the MAC addresses that the BMC lists for the system that was read, normalized, also those before a failure.
 * Blocks. */
int redfish_list_macs(struct bmc *bmc, struct strlist *ret, struct err *err) MUST_USE;

/* Closes the connection; takes NULL. */
void redfish_free(struct redfish *redfish);

/* Logs in by IPMI at this port, and appends the start of an ipmitool command that works there. */
int ipmi_prepare(struct bmc *bmc, unsigned int port, struct strlist *ret,
	struct err *err) MUST_USE;

/* Sets the session's fault, and returns E_CHECK. rack_bmc_remedy() lists the codes. */
int bmc_fail(struct bmc *bmc, const char *code, struct err *err, const char *fmt, ...)
	PRINTF(4, 5);

/* True if rc comes from bmc_fail() with one of these codes, which are separated by spaces. */
bool bmc_has_fault(const struct bmc *bmc, int rc, const char *codes) MUST_USE;

/* Writes the record, which must be locked. Errors: errno. */
int bmc_save(const struct bmc *bmc, struct err *err) MUST_USE;

/* Sets a member of the state, takes ownership of value, and writes the record. Errors: errno. */
int bmc_note(
	const struct bmc *bmc, const char *key, json_t *value, struct err *err) MUST_USE;

/* Blocks all signals, and returns the previous mask. */
sigset_t bmc_block_signals(void);

/* Sets the signal mask. For CLEANUP. */
void bmc_restore_signals(const sigset_t *mask);

/* Fails if the session's login must not be sent again. */
int bmc_check_login(struct bmc *bmc, struct err *err) MUST_USE;

/* Takes the result of a request that needed the login. Returns true, after a pause, if a refused request is to be sent once more.
 * Signals should be blocked since the request was sent, so that no refusal goes uncounted. */
bool bmc_record_login(struct bmc *bmc, int rc, const struct err *err) MUST_USE;

/* Reads the power state into the record, and the identity into the session. */
int bmc_read_power(struct bmc *bmc, struct err *err) MUST_USE;

/* Runs BMC_ON, BMC_OFF, BMC_NETBOOT, BMC_START or BMC_ARM after a survey. Blocks all signals before it restarts a machine. */
int bmc_act(struct bmc *bmc, struct err *err) MUST_USE;

/* True if `netboot` has recently begun to shut the machine down, and has not powered it on again. */
bool bmc_awaits_restart(const json_t *state) MUST_USE;

/* The path of a BMC's file with this suffix, in the site directory. */
struct str_path bmc_file(const struct bmc_address *address, const char *suffix) MUST_USE;

/* A machine's entry of its record's systems, with the record's pin added; NULL if there is none. The caller json_decref()s. */
json_t *bmc_read_state(
	const struct site *site, const struct cluster_machine *machine) MUST_USE;

/* Starts a child, which exits with 0 if the job has succeeded. Otherwise it may fill in failure, which is shared memory or NULL.
 * Errors: errno. */
pid_t bmc_spawn(const struct site *site, const struct cluster_machine *machine,
	enum bmc_job job, bool is_forced, struct bmc_failure *failure) MUST_USE;

/* Compares the identity that was read with the record, and with the match and the report of every machine. Then records it. */
int bmc_check_identity(struct bmc *bmc, struct err *err) MUST_USE;

/* Compares the identity that was read with the record alone. */
int bmc_check_same_machine(struct bmc *bmc, struct err *err) MUST_USE;

/* Fails if the BMC of another machine has the same identity, and nothing shows which entry is right. Reads all records. */
int bmc_check_other_bmcs(struct bmc *bmc, struct err *err) MUST_USE;

/* In lower case, and with colons for hyphens. */
struct str_path bmc_normalize_mac(const char *text) MUST_USE;

/* For a machine of which only a MAC address is known: fails if the BMC's list of interfaces points to another machine. Blocks. */
int bmc_check_macs(struct bmc *bmc, struct err *err) MUST_USE;

/* True if the identity that was read is that of the host on which this process runs. */
bool bmc_is_this_host(const struct bmc *bmc) MUST_USE;

/* The contents of BMC_REPORTS, from the rack and from the previous contents. The caller owns the result, which is NULL without memory. */
json_t *bmc_collect_reports(const struct site *site, const struct rack *rack,
	const json_t *previous) MUST_USE;

/* Where the passwords are. True for a systemd credential. */
bool bmc_find_passwords(const struct site *site, char ret[PATH_MAX]);

/* Finds a machine's line in the text of that file. The message never quotes it. Errors: E_FORMAT, E_NOT_FOUND. */
int bmc_parse_login(const char *text, const struct cluster_machine *machine,
	struct bmc_login *ret, struct err *err) MUST_USE;

/* Reads the file, and sets the session's login. Errors: as above, E_TRUST, errno. */
int bmc_read_login(struct bmc *bmc, struct err *err) MUST_USE;

/* Looks for the line in which the agent shows its key. Starts zeroed, except for name. */
struct bmc_proof {
	const char *name;
	char line[512];
	size_t len;
	bool is_whole;                      /* the line's start was seen, and it fits */
	char digest[BMC_DIGEST_DIGITS + 1]; /* the result */
};

/* Takes bytes from the console. Pure. */
void bmc_proof_feed(struct bmc_proof *proof, const char *bytes, size_t len);

/* Reads the console until proof has a digest. If proof is NULL, connects it to the terminal instead. */
int bmc_console(struct bmc *bmc, struct bmc_proof *proof, struct err *err) MUST_USE;

#endif
