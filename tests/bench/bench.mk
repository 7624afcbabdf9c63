# SPDX-License-Identifier: MIT
# Speed and size, as ratios of one run. Nothing here is a test: no figure fails a build.
#   RUNS=boots of each initramfs   PAIRS=downloads of each kind

RUNS ?= 3
PAIRS ?= 5
BENCH_TOOLS := $(BUILD)/musl/bench/artifact_tool $(BUILD)/musl/bench/newroot_init $(BUILD)/musl/install/install_one \
	$(BUILD)/musl/net/nettool

# The release's objects, so that its compiler, flags and C library are what is measured.
$(filter-out %/newroot_init,$(BENCH_TOOLS)): $(BUILD)/musl/%: tests/%.c $(OBJECTS_musl) $(wildcard agent/*/*.h agent/*/*/*.h)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) \
		$(LDFLAGS_musl) -o $@ $< $(filter-out $(BUILD)/musl/command/main.o,$(OBJECTS_musl)) \
		$(DEPS_LIBS_musl)
$(BUILD)/musl/bench/newroot_init: tests/bench/newroot_init.c
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) -o $@ $<

# The smaller sets; make initramfs has the default one.
BENCH_SETS := $(BUILD)/bench/broadcom.cpio.zst $(BUILD)/bench/small.cpio.zst
$(BENCH_SETS): $(BUILD)/bench/%.cpio.zst: always $(AGENT) $(BUILD)/vmlinuz
	@mkdir -p $(@D)
	$(Q)$(INITRAMFS_PYTHON) initramfs/mkinitramfs.py $(INITRAMFS_WORDS) --set $* --out $@

BENCH_INPUTS = artifacts $(if $(filter image,$(or $(ROWS),image)),image-cloud) \
	$(if $(filter cluster upgrade change,$(or $(ROWS),cluster)),$(CLUSTER_INPUTS)) \
	$(if $(filter os,$(or $(ROWS),os)),clean-roots) \
	$(if $(filter box,$(or $(ROWS),box)),$(BOX_INPUTS))
BENCH_GOALS = $(if $(filter size download memory boot,$(or $(ROWS),boot)),guest $(BENCH_SETS)) $(if $(filter os,$(or $(ROWS),os)),deb) \
	$(if $(filter box,$(or $(ROWS),box)),$(BOX_GOALS))
bench: need-qemu agent initramfs $(BENCH_GOALS) $(BENCH_TOOLS) ## compare speed and size with other tools, and write build/bench.txt
	@agent/deps/need.sh build test cluster
	@$(call confined,$(BENCH_INPUTS)) tests/bench/run.py --build $(BUILD) --runs $(RUNS) --pairs $(PAIRS) $(ROWS)
.PHONY: bench
