/* SPDX-License-Identifier: MIT */
/* The netboot image has no room for the commands of the operator's machine: build/init is linked with this file in
 * their place. */
#include "command/command.h"

int command_serve(const struct options *options UNUSED, struct err *err)
{
	return err_set(err, E_USAGE,
		"this copy of the program came with a netboot image, and takes no cluster document: run the one of the package, or build/promenade");
}

int command_validate_cluster(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_render(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_seal(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_new(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_user_data(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_plan_cluster(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_kubeconfig(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_convert(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_bmc(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}

int command_rig(const struct options *options, struct err *err)
{
	return command_serve(options, err);
}
