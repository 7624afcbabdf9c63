# SPDX-License-Identifier: MIT
# Promenade. `make demo` and `make test` do all the set-up; `make help` lists the rest.

# 1 Help and default goal: the agent.
.DEFAULT_GOAL := agent
.DELETE_ON_ERROR:
.SUFFIXES:
help: ## list these targets
	@sed ':join; /\\$$/ { N; s/\\\n//; b join }' $(filter Makefile %.mk,$(MAKEFILE_LIST)) | \
		sed -n 's/^\([a-z-]*\):.*## /\1\t/p' | sort | \
		awk -F'\t' '{ printf "  make %-20s %s\n", $$1, $$2 }'

# 2 Toolchain and flags: musl for the release, glibc with ASan and UBSan for the tests. The same
# commit gives the same bytes: no path and no time of the machine gets in.
# ARCH=arm64 on another host cross-builds into build/arm64. It counts only on the command line, because kernel builds export it.
unexport PROMENADE_ARCH CROSS CROSS_ROOT
CROSS :=
CROSS_ROOT :=
ifeq ($(origin ARCH),command line)
$(shell agent/deps/need.sh build >&2)
export PROMENADE_ARCH := $(or $(shell initramfs/architectures.py go '$(ARCH)'),$(error ARCH=$(ARCH) is not supported))
export CROSS := $(addsuffix -linux-gnu,$(filter-out $(shell uname -m),$(shell initramfs/architectures.py machine '$(ARCH)')))
export CROSS_ROOT := $(if $(CROSS),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/promenade/cross/$(CROSS))
endif
NATIVE_GOALS := $(filter test% check lint host deps bench% demo% user-data release-corpus,$(MAKECMDGOALS))
$(if $(and $(CROSS),$(NATIVE_GOALS)),$(error 'make $(NATIVE_GOALS)' runs on this host: leave ARCH= out))
BUILD ?= build$(if $(CROSS),/$(PROMENADE_ARCH))
PYTHON ?= python3
# Root may build a tree that is somebody's.
GIT := git -c safe.directory='$(CURDIR)'
export SOURCE_DATE_EPOCH ?= $(or $(shell $(GIT) log -1 --format=%ct 2>/dev/null),1700000000)
VERSION := $(shell agent/package/version.sh)
Q := $(if $(V),,@)
WARNINGS := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes \
	-Wmissing-prototypes -Wformat=2 -Wvla -Wundef -Wswitch-enum -Wwrite-strings \
	-Wpointer-arith -Wimplicit-fallthrough
CPPFLAGS_all := -D_GNU_SOURCE -Iagent -I$(BUILD)/generated
CFLAGS_all := -std=c11 $(WARNINGS) -fstack-protector-strong \
	-ffile-prefix-map=$(CURDIR)/= -fno-common
CFLAGS_musl := -Os -g0 -fPIE -ffunction-sections -fdata-sections -fno-asynchronous-unwind-tables -D_FORTIFY_SOURCE=0
CFLAGS_host := -O1 -g -fsanitize=address,undefined -fno-sanitize-recover=undefined \
	-fno-omit-frame-pointer
# Truncation of texts for people is meant, and the compiler's guess at it depends on -O.
CFLAGS_all += -Wno-format-truncation
# A static PIE: rcrt1.o relocates the program, without an interpreter, to an address that is another one
# each time. The wrapper's own start file does not.
MUSL_LIB := $(CROSS_ROOT)/usr/lib/$(patsubst %-gnu,%-musl,$(or $(CROSS),$(shell gcc -print-multiarch)))
LDFLAGS_musl := -static -nostartfiles $(addprefix $(MUSL_LIB)/,rcrt1.o crti.o crtn.o) \
	-Wl,-pie,--no-dynamic-linker,-z,text,-z,relro,-z,now,-z,noexecstack,--gc-sections,--build-id=none
# Linked this way, a program starts a third faster; the tests start tens of thousands.
LDFLAGS_host := -fsanitize=address,undefined -static-libasan -static-libubsan -no-pie
# Host names for all, libcurl too: net/resolve.c. -u takes it from the tests' archive as well.
LDFLAGS_resolve := -Wl,--wrap=getaddrinfo -Wl,-u,__wrap_getaddrinfo
LDFLAGS_musl += $(LDFLAGS_resolve)
LDFLAGS_host += $(LDFLAGS_resolve)

# Objects for the tests come from ccache where it is installed, so that a new clone reuses them. The release never does.
CCACHE_host := $(if $(shell command -v ccache),CCACHE_DIR='$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/promenade/ccache' \
	CCACHE_MAXSIZE=1G CCACHE_NOHASHDIR=1 ccache)

# 3 Pins and third-party libraries: agent/deps/pins says which, deps.mk builds them once.
include agent/deps/deps.mk

# 4 The agent's sources, a folder a list; includes point down only (tests/lint/layers.py).
include agent/sources.mk
SOURCES := $(foreach folder,$(FOLDERS),$(SRC_$(folder):%=$(folder)/%.c))

# 5 Objects: build/musl and build/host, the same rules.
GENERATED := $(addprefix $(BUILD)/generated/,build_info.h help.h blueprints.h templates.h records.h unit_files.h arch.h)
define variant
OBJECTS_$(1) := $$(SOURCES:%.c=$(BUILD)/$(1)/%.o)
$$(OBJECTS_$(1)): $(BUILD)/$(1)/%.o: agent/%.c $$(DEPS_STAMP_$(1)) $(BUILD)/$(1)/flags | $(GENERATED)
	@mkdir -p $$(@D)
	$$(Q)$$(CCACHE_$(1)) $$(DEPS_CC_$(1)) $$(CPPFLAGS_all) $$(DEPS_CPPFLAGS_$(1)) $$(CFLAGS_all) $$(CFLAGS_$(1)) \
		-MMD -MP -c -o $$@ $$<
$(BUILD)/$(1)/flags: always
	@mkdir -p $$(@D)
	@printf '%s\n' '$$(CPPFLAGS_all) $$(CFLAGS_all) $$(CFLAGS_$(1)) $$(LDFLAGS_$(1))' >$$@.tmp
	@cmp -s $$@.tmp $$@ || cp $$@.tmp $$@; rm -f $$@.tmp
-include $$(OBJECTS_$(1):.o=.d)
endef
$(foreach v,musl host,$(eval $(call variant,$(v))))

# Version and clock floor; --help comes from the manual pages, so that they cannot drift.
$(BUILD)/generated/build_info.h: always
	@mkdir -p $(@D)
	@printf '#define BUILD_VERSION "%s"\n#define BUILD_EPOCH %s\n' '$(VERSION)' \
		'$(SOURCE_DATE_EPOCH)' >$@.tmp
	@cmp -s $@.tmp $@ || cp $@.tmp $@; rm -f $@.tmp
$(BUILD)/generated/help.h: agent/man/help.py agent/man/promenade.8 agent/man/promenade-role.5
	@mkdir -p $(@D)
	$(Q)$(PYTHON) $^ >$@.tmp && mv $@.tmp $@
$(BUILD)/generated/records.h: agent/record/generate.py agent/record/table.py
	@mkdir -p $(@D)
	$(Q)$(PYTHON) $< --header >$@.tmp && mv $@.tmp $@
$(BUILD)/generated/arch.h: initramfs/architectures.py
	@mkdir -p $(@D)
	$(Q)$(PYTHON) $< --header >$@.tmp && mv $@.tmp $@
$(BUILD)/generated/unit_files.h: agent/units/embed.py $(wildcard agent/units/files/*)
	@mkdir -p $(@D)
	$(Q)$(PYTHON) $^ >$@.tmp && mv $@.tmp $@
# What kube/assets/blueprint.c expands, as arrays.
$(BUILD)/generated/blueprints.h: agent/kube/assets/blueprints/embed.py $(wildcard agent/kube/assets/blueprints/*.yaml)
	$(Q)$(PYTHON) $^ >$@.tmp && mv $@.tmp $@
$(BUILD)/generated/templates.h: agent/kube/assets/blueprints/embed.py $(wildcard agent/site/templates/*) \
		ipxe/autoexec.ipxe ipxe/boot.ipxe ipxe/host-default.ipxe ipxe/local.ipxe
	$(Q)$(PYTHON) $^ >$@.tmp && mv $@.tmp $@

# 6 Link and gates: static, no interpreter, size budget, no symbol that starts a shell.
agent: $(BUILD)/promenade ## build the agent, build/promenade (the default): ARCH=arm64
$(BUILD)/promenade: $(OBJECTS_musl) agent/gates.sh
	$(Q)$(DEPS_CC_musl) $(LDFLAGS_musl) -o $@.tmp $(OBJECTS_musl) $(DEPS_LIBS_musl)
	$(Q)agent/gates.sh $@.tmp && mv $@.tmp $@
# The same objects without the operator's commands, for the netboot image.
$(BUILD)/init: agent/command/operator_absent.c $(OBJECTS_musl) agent/gates.sh
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) -o $@.tmp $< \
		$(filter-out $(addprefix $(BUILD)/musl/,$(OPERATOR)),$(OBJECTS_musl)) $(DEPS_LIBS_musl)
	$(Q)agent/gates.sh $@.tmp && mv $@.tmp $@
host: $(BUILD)/host/promenade ## build the agent with ASan and UBSan for the tests, build/host/promenade
$(BUILD)/host/promenade: $(OBJECTS_host)
	$(Q)$(DEPS_CC_host) $(LDFLAGS_host) -o $@ $(OBJECTS_host) $(DEPS_LIBS_host)

# 7 to 11: cloud-init, initramfs and iPXE, packages, the rig, tests and lint live in their folders.
-include cloud-init/cloud-init.mk initramfs/initramfs.mk agent/package/package.mk qemu/qemu.mk tests/tests.mk

clean: ## remove build/, but keep the caches in ~/.cache/promenade
	rm -rf $(BUILD)
always:
.PHONY: help agent host clean always
