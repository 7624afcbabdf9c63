/* SPDX-License-Identifier: MIT */
/*
 * What the machines are doing, as the log of the boot server tells it (templates/nginx-site.conf). Anybody on the
 * boot network can add to that log, so this is for people to read, and it decides nothing. Pure.
 */
#ifndef PROMENADE_SITE_RACK_RACK_H
#define PROMENADE_SITE_RACK_RACK_H

#include <jansson.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"
#include "formats/timeline.h"
#include "host/storage_names.h"
#include "role/cluster_document.h"
#include "site/rack_key.h"
#include "site/render/expiry.h"

enum rack_state { RACK_UNSEEN, RACK_WORKING, RACK_WAITING, RACK_HELD, RACK_PREPARED };

#define RACK_ID_SIZE 256
#define RACK_UNKNOWN_UUID                                                                \
	"ffffffff-0000-0000-0000-" /* begins the stand-in for a UUID that a BMC has yet to report */
#define RACK_INSTANCES_MAX 2048U
#define RACK_STRANGERS_MAX 1024U
#define RACK_TEXT_SIZE 512
/* A machine that waits is heard each minute (base/wait.c), but a kernel may take several to find its network. */
#define RACK_SILENT_S 300

/* Set by the caller. */
struct rack_bmc {
	char power[12];           /* "": the machine has no BMC */
	char code[24], text[320]; /* of its fault, or "" */
	int64_t started;          /* when it was last powered on for a netboot, or 0 */
	bool awaits_start;        /* `serve` will power it on */
	bool has_console,
		may_prove; /* the latter: a key on that console would be accepted now */
};

/* All texts of a machine are as str_show() makes them, but for its ids. */
struct rack_machine {
	char name[64];                     /* "": it is in no document */
	unsigned int number;               /* by which the terminal adopts it */
	bool has_new_inventory;            /* whoever has shown it clears this */
	enum rack_key key;                 /* which of its ids the document has */
	char ids[RACK_KEYS][RACK_ID_SIZE]; /* "" where unknown */
	char user_data[64]; /* of a cloud VM: its own name, or its group's */
	bool was_node;      /* the cluster has listed it */
	char address[46], product[128];
	enum rack_state state;
	char text[RACK_TEXT_SIZE]; /* what it did last */
	/* While it waits or is held. */
	char code[24]; /* of capitals, digits, '_' and '-' */
	char remedy[256], evidence[1024];
	int percent;          /* of the download or the installation that runs, else 0 */
	char warning[400];    /* the last one of this boot */
	bool has_new_warning; /* whoever has shown it clears this */
	/* Seconds since the epoch, or 0: its last request, the beginning of its state, its next try. */
	int64_t heard, since, retry;
	int64_t held_since; /* its first failure in this boot */
	/* The code and the step of its last failure, until a try gets past that step. */
	char failure[24], failed_step[24];
	int64_t kubelet_since; /* its OS has first said that it waits for kubelet */
	int64_t code_since;    /* it has first asked in vain for the cluster's keys */
	bool is_behind; /* its role has changed since it applied it; set by the caller */
	bool follows;   /* it catches up by itself; set by the caller */
	bool lacks_role, lacks_code;
	bool has_fallen_back; /* it goes on without what its role asks for; warning says why */
	/* RACK_WAITING or RACK_HELD while `promenade update` or `settle` of its OS says so, and why. */
	enum rack_state update;
	char update_text[RACK_TEXT_SIZE];
	char node[48]; /* what the cluster says, such as "Ready"; "": nothing */
	int64_t node_since;
	int64_t node_heartbeat; /* when its kubelet last reported to the cluster, or 0 */
	struct expiry expiry;   /* of its certificate that expires first */
	struct timeline timeline;                    /* of its last boot */
	char os[160], mirror[16], disk_problem[200]; /* as its OS last reported them */
	int64_t os_date; /* of the newest package of its image, or 0 */
	int64_t storage_names[STORAGE_NAME_COUNT]; /* a hash of each, or 0 */
	struct rack_bmc bmc;
	json_t *nics; /* [[name, model, firmware, codes of the checks that warn or fail], ...] */
};

/* DHCP requests in a row, of a machine that may not be known by its MAC address yet. */
struct rack_asker {
	char mac[18];
	char address[46]; /* from which iPXE has then asked, or "" */
	double first_s, last_s;
};

/* Those of the document in its order, the instances of its groups, then at most 1,024 that have asked for a role and are in none. */
struct rack {
	struct rack_machine *machines;
	size_t count, named_count,
		listed_count;  /* all; without the last kind; the first kind */
	json_t *index;         /* rack_index.c */
	struct strlist groups; /* that have instances */
	unsigned int arrivals; /* the highest number */
	json_t *inventories; /* of those that are in no document, by MAC address; as they were reported */
	struct expiry
		expiries[EXPIRY_FILES]; /* of the site directory; set by the caller */
	struct rack_asker askers[1024]; /* the oldest gives way */
};

/* Makes the rack that of this document. What is known of a machine stays where its match does. Errors: -ENOMEM. */
int rack_set_document(
	struct rack *rack, const struct cluster_document *document) MUST_USE;

/* Takes one line of the log: a request to nginx, or {"time": SECONDS, "dhcp": MAC}. Returns its machine, good until the next change, or NULL. */
struct rack_machine *rack_take(struct rack *rack, const json_t *request);

/* The machine of the document whose role is served under this ID, or NULL. */
struct rack_machine *rack_find_match(
	const struct rack *rack, enum rack_key key, const char *id) MUST_USE;

/* The netbooted machine of the document that last had this IP or MAC address, or NULL. */
struct rack_machine *rack_find_holder(
	const struct rack *rack, const char *address) MUST_USE;

/* Adds a machine's addresses to the index for rack_find_holder(), or removes them before they change. */
void rack_index_addresses(
	struct rack *rack, const struct rack_machine *machine, bool is_added);

/* The machine of this name, or NULL. */
struct rack_machine *rack_find(const struct rack *rack, const char *name) MUST_USE;

/* Frees; takes a zeroed one. */
void rack_done(struct rack *rack);

/* The cloud VM with the user-data of this machine or group. An instance of a group is added if it is new. Returns NULL if the
 * document has no such VM, or there is no room. */
struct rack_machine *rack_enter_cloud(
	struct rack *rack, const char *user_data, const char *name);

/* Removes the instance at this index. */
void rack_remove_instance(struct rack *rack, size_t index);

#endif
