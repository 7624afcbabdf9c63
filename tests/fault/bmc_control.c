/* SPDX-License-Identifier: MIT */
/*
 * `promenade bmc` for tests/bmc/faults.py, with a clock that jumps over pauses.
 *
 * usage: bmc_control FILE ACTION NAME [--force]
 */
#include <stdio.h>

#include "base/wait.h"
#include "site/bmc/bmc.h"
#include "site/cluster_file.h"
#include "site/screen.h"

/* A short pause counts several times, so that a deadline is reached with fewer requests. */
#define PAUSE_FACTOR 10U
#define LONG_PAUSE_MS 10000U

static uint64_t skipped_ms;

static uint64_t now_ms(void)
{
	return wait_now_ms() + skipped_ms;
}

static void skip_ms(unsigned int ms)
{
	skipped_ms += ms < LONG_PAUSE_MS ? ms * PAUSE_FACTOR : ms;
}

int main(int argc, char **argv)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct screen screen CLEANUP(screen_done) = {.rows = 0};
	struct site site CLEANUP(site_done) = {.env = &env, .screen = &screen, .fd = -1};
	struct role_mistakes mistakes = {.count = 0};
	struct err err = ERR_INIT;
	int rc = -1;

	if (argc >= 4 && env_init(&env, &err) == 0 &&
		cluster_file_parse(argv[1], NULL, &site.document, &mistakes, &err) == 0 &&
		site_open(&site, argv[1], &err) == 0 &&
		site_make_folder(&site, &err) == 0) {
		env.now_ms = now_ms;
		env.sleep_ms = skip_ms;
		rc = bmc_control(&site, argv[2], argv[3], argc > 4, &err);
	}
	if (rc < 0)
		(void)fprintf(stderr, "bmc_control: %s\n", err.text);
	return rc < 0 ? 2 : rc;
}
