/* SPDX-License-Identifier: MIT */
/*
 * What the files of bmc/ share. There is one record for each BMC:
 *
 *	pin, vendor, cipher  what was found at the first contact
 *	refused              by the digest of a login: the fault with which it was refused
 *	systems              by the system's path in the URL, usually "":
 *	  path, uuid, serial, identified  which machine it is, and since when that is known
 *	  power                           "on", "off" or "changing"
 *	  touched                         it has been on, or was switched, so `serve` does not power it on
 *	  started, netbooted              when it was last powered on for a netboot, and when by `promenade bmc`
 *	  proof, proved                   the digest on its console, and when reading began
 *	  fault, actionFault, consoleFault  {code, text} of the last survey, action and reading
 */
#ifndef PROMENADE_SITE_BMC_PARTS_H
#define PROMENADE_SITE_BMC_PARTS_H

#include "fetch/fetch.h"
#include "role/rack/bmc_address.h"
#include "site/bmc/bmc.h"

#define BMC_DIGEST_DIGITS 32U
#define BMC_TOUCHED                                                                      \
	RECORD_SITE_BMC "/%s.touched" /* by name, so that `touched` outlasts a new URL */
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

struct bmc_login {
	char user[64], password[256];
	size_t line;
};

/* One child's session. */
struct bmc {
	const struct site *site;
	const struct cluster_machine *machine;
	struct bmc_address address;
	struct bmc_login login;
	int lock;
	json_t *record, *state; /* state is borrowed from the record's systems */
	const char *fault;      /* the code of the last error */
	uint64_t end_ms, pause_ms;
	char uuid[40], serial[64]; /* as just read, and not yet checked */
	struct redfish *redfish;
};

/* All of them block, and report through bmc_fail(). */
struct bmc_driver {
	/* Sets the session's uuid and serial, and returns the value for `power` in *ret. */
	int (*read)(struct bmc *bmc, const char **ret, struct err *err);
	/* Selects the network for the next boot. With yields, a device that somebody has selected for that boot stays. */
	int (*select_network)(struct bmc *bmc, bool yields, struct err *err);
	/* E_NOT_YET: worth repeating. */
	int (*switch_power)(struct bmc *bmc, enum bmc_switch how, struct err *err);
};

extern const struct bmc_driver redfish_driver, ipmi_driver;

/* Closes the connection; takes NULL. */
void redfish_free(struct redfish *redfish);

/* Logs in by IPMI at this port, and appends the start of an ipmitool command that works there. */
int ipmi_prepare(struct bmc *bmc, unsigned int port, struct strlist *ret,
	struct err *err) MUST_USE;

/* Sets the session's fault, and returns E_CHECK. rack_bmc_remedy() lists the codes. */
int bmc_fail(struct bmc *bmc, const char *code, struct err *err, const char *fmt, ...)
	PRINTF(4, 5);

/* The path of a BMC's file with this suffix, in the site directory. */
struct str_path bmc_file(const struct bmc_address *address, const char *suffix) MUST_USE;

/* A machine's entry of its record's systems, with the record's pin added; NULL if there is none. The caller json_decref()s. */
json_t *bmc_read_state(
	const struct site *site, const struct cluster_machine *machine) MUST_USE;

/* Starts a child, which exits with 0 if the job has succeeded. Errors: errno. */
pid_t bmc_spawn(const struct site *site, const struct cluster_machine *machine,
	enum bmc_job job, bool is_forced) MUST_USE;

/* Compares the identity that was read with the record and with `match`, and records it. */
int bmc_check_identity(struct bmc *bmc, struct err *err) MUST_USE;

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
