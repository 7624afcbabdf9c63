/* SPDX-License-Identifier: MIT */
#include "member/upgrade/rules.h"

#include "kube/etcd/etcd_files.h"

/* The first of 3.5 that stores the vote of a promoted learner. */
#define ETCD_KEEPS_VOTES ETCD_VERSION(5, 24)

void rules_range_add(struct rules_range *range, unsigned int version)
{
	if (version && (!range->oldest || version < range->oldest))
		range->oldest = version;
	if (version > range->newest)
		range->newest = version;
}

/* By how many minors kubelet may be older than an API server. */
static unsigned int kubelet_lag(unsigned int kubelet)
{
	return kubelet < 25 ? 2 : 3;
}

static int judge_worker(const struct rules_facts *facts, struct err *err)
{
	if (facts->to > facts->api.oldest)
		return err_set(err, E_NOT_YET,
			"the cluster is on 1.%u, and kubelet must not be newer: upgrade all control planes first; if they are, run 'promenade settle' on one",
			facts->api.oldest);
	if (facts->to < facts->from &&
		facts->to + kubelet_lag(facts->to) < facts->api.newest)
		return err_set(err, E_ROLE,
			"kubelet would be too old for an API server of 1.%u: set 'version' to a release of that minor version",
			facts->api.newest);
	return 0;
}

static int judge_control_plane(const struct rules_facts *facts, struct err *err)
{
	const unsigned int from = facts->from, to = facts->to;
	const unsigned int kubelet = facts->kubelets.oldest;

	if (to > from + 1)
		return err_set(err, E_ROLE,
			"a control plane cannot skip a minor version: upgrade all control planes to 1.%u first",
			from + 1);
	/* Until the last control plane has left a minor, add-ons and workers are still on it. */
	if (to < from && (to + 1 < from || facts->api.oldest != to))
		return err_set(err, E_ROLE,
			"a control plane can be downgraded only to a minor version that another control plane still runs: set 'version' to a release of 1.%u",
			from);
	if (to > from && facts->api.oldest && facts->api.oldest < from)
		return err_set(err, E_NOT_YET,
			"another API server is still on 1.%u: upgrade it to 1.%u first",
			facts->api.oldest, from);
	if (to > from && kubelet && kubelet + kubelet_lag(kubelet) < to)
		return err_set(err, E_NOT_YET,
			"a kubelet of 1.%u would be too old for the new version ('kubectl get nodes'): upgrade that node first",
			kubelet);
	return 0;
}

static int judge_etcd(const struct rules_facts *facts, struct err *err)
{
	const unsigned int from = ETCD_MINOR(facts->etcd_from),
			   to = ETCD_MINOR(facts->etcd_to);

	if (to == from)
		return 0;
	if (to < from && to < facts->etcd_cluster)
		return err_set(err, E_ROLE,
			"etcd 3.%u cannot open the data of 3.%u: take cluster.images.etcd out of the role, or name an etcd of 3.%u there",
			to, from, from);
	if (to < from)
		return 0;
	if (facts->etcd.oldest >= ETCD_VERSION(5, 0) &&
		facts->etcd.oldest < ETCD_KEEPS_VOTES)
		return err_set(err, E_ROLE,
			"with a member on etcd 3.5.%u no member of 3.6 may start: first give all control planes their present version and an etcd of 3.5.24 or later in cluster.images.etcd",
			facts->etcd.oldest - ETCD_VERSION(5, 0));
	if (to > from + 1)
		return err_set(err, E_ROLE,
			"etcd cannot go from 3.%u to 3.%u at once: first give all control planes an etcd of 3.%u in cluster.images.etcd",
			from, to, from + 1);
	if (ETCD_MINOR(facts->etcd.oldest) < from || facts->etcd_cluster < from)
		return err_set(err, E_NOT_YET,
			"not all members of etcd are on 3.%u yet: upgrade the others to that first",
			from);
	if (to == 7 && facts->etcd_reads_v2)
		return err_set(err, E_NOT_YET,
			"etcd's log still has entries of 3.5, on which 3.7 crashes: let 3.6 run until it has made 10,000 writes, which takes some hours");
	return 0;
}

int rules_judge(const struct rules_facts *facts, struct err *err)
{
	if (!facts->control_plane)
		return judge_worker(facts, err);
	TRY(judge_control_plane(facts, err));
	return judge_etcd(facts, err);
}
