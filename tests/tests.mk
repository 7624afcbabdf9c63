# SPDX-License-Identifier: MIT
# Tests: programs that link the host build (ASan, UBSan) and the suites of tests/suites.

# Everything but main(): a test takes the members that it needs, and may bring its own sys_default.
HOST_LIB := $(BUILD)/host/libagent.a
$(HOST_LIB): $(OBJECTS_host)
	$(Q)rm -f $@ && ar rcD $@ $(filter-out $(BUILD)/host/command/main.o,$(OBJECTS_host))

# tests/FOLDER/NAME.c becomes build/host/FOLDER/NAME.
TEST_SOURCES := $(wildcard tests/unit/test_*.c)
TEST_PROGRAMS := $(TEST_SOURCES:tests/%.c=$(BUILD)/host/%)
TEST_TOOLS := $(patsubst tests/%.c,$(BUILD)/host/%,$(wildcard tests/golden/*.c tests/net/*.c \
	tests/http/*.c tests/hostile/*.c tests/fault/*.c tests/cluster/*.c))
$(TEST_PROGRAMS) $(TEST_TOOLS): $(BUILD)/host/%: tests/%.c $(HOST_LIB)
	@mkdir -p $(@D)
	$(Q)$(CCACHE_host) $(DEPS_CC_host) $(CPPFLAGS_all) -Itests $(DEPS_CPPFLAGS_host) $(CFLAGS_all) $(CFLAGS_host) \
		-MMD -MP -MF $@.d -MT $@ -c -o $@.o $<
	$(Q)$(DEPS_CC_host) $(LDFLAGS_host) -o $@ $@.o $(HOST_LIB) $(DEPS_LIBS_host) -lcmocka && rm $@.o
-include $(TEST_PROGRAMS:=.d) $(TEST_TOOLS:=.d)
$(BUILD)/host/unit/test_model_memory $(BUILD)/host/unit/test_check_memory: private LDFLAGS_host += \
	-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup
$(BUILD)/host/unit/test_ethtool: private LDFLAGS_host += -Wl,--wrap=ioctl
$(BUILD)/host/unit/test_volume: private LDFLAGS_host += -Wl,--wrap=module_load,--wrap=volume_assemble
$(BUILD)/host/unit/test_proc: private LDFLAGS_host += -Wl,--wrap=syscall

# The agent with tests/fake/sys_fault.c in place of base/sys_default.c.
FAULT_AGENT := $(BUILD)/host/promenade-fault
$(FAULT_AGENT): tests/fake/sys_fault.c $(HOST_LIB) $(BUILD)/host/command/main.o
	$(Q)$(DEPS_CC_host) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_host) $(LDFLAGS_host) \
		-Wl,--wrap=openat -o $@ $< $(BUILD)/host/command/main.o $(HOST_LIB) $(DEPS_LIBS_host)
# The same as PID 1 of a machine in namespaces: a folder for a disk, and time that passes faster.
BOOT_AGENT := $(BUILD)/host/promenade-boot
$(BOOT_AGENT): tests/fake/sys_fault.c tests/fake/boot_seams.c $(HOST_LIB) $(BUILD)/host/command/main.o
	$(Q)$(DEPS_CC_host) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_host) $(LDFLAGS_host) \
		-Wl,--wrap=openat,--wrap=clock_gettime,--wrap=clock_settime,--wrap=time,--wrap=poll,--wrap=sleep -o $@ \
		$(filter %.c,$^) $(BUILD)/host/command/main.o $(HOST_LIB) $(DEPS_LIBS_host)
# The agent with role keys of a future release.
NEXT_AGENT := $(BUILD)/host/promenade-next
$(NEXT_AGENT): tests/fake/next_keys.py $(HOST_LIB) $(BUILD)/host/command/main.o
	$(Q)$(PYTHON) $< >$@.c
	$(Q)$(DEPS_CC_host) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_host) $(LDFLAGS_host) \
		-o $@ $@.c $(BUILD)/host/command/main.o $(HOST_LIB) $(DEPS_LIBS_host)

# The fuzzers of tests/fuzz/run.py: the agent as clang's libFuzzer wants it. A target may bring functions of its own in
# place of the agent's. Without PIE the addresses that entered.c writes are those that nm shows.
DEPS_CC_fuzz := clang
CCACHE_fuzz = $(CCACHE_host)
DEPS_STAMP_fuzz = $(DEPS_STAMP_host)
DEPS_CPPFLAGS_fuzz = $(DEPS_CPPFLAGS_host)
CFLAGS_fuzz := -w -O1 -g -fno-inline -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined
$(eval $(call variant,fuzz))
FUZZ_LIB := $(BUILD)/fuzz/libagent.a
$(FUZZ_LIB): $(OBJECTS_fuzz)
	$(Q)rm -f $@ && ar rcD $@ $(filter-out $(BUILD)/fuzz/command/main.o,$^)
FUZZERS := $(patsubst tests/fuzz/%.c,$(BUILD)/fuzz/%,$(wildcard tests/fuzz/fuzz_*.c))
$(FUZZERS): $(BUILD)/fuzz/%: tests/fuzz/%.c tests/fuzz/entered.c $(FUZZ_LIB)
	$(Q)$(DEPS_CC_fuzz) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_fuzz) $(CFLAGS_all) $(CFLAGS_fuzz) -fsanitize=fuzzer \
		-no-pie -Wl,--wrap=LLVMFuzzerTestOneInput,--wrap=getaddrinfo,-z,muldefs -o $@ $^ $(DEPS_LIBS_host)

test-programs: $(TEST_PROGRAMS) $(TEST_TOOLS) $(BUILD)/host/promenade $(FAULT_AGENT) $(BOOT_AGENT) $(NEXT_AGENT) ## build all test binaries
# What the suites run is built first; what they download is in tests/inputs.
JOBS_MAKE = $(MAKE) --no-print-directory -j$(shell nproc)
test-build:
	@agent/deps/need.sh build test qemu
	+@$(JOBS_MAKE) agent host test-programs initramfs $(BUILD)/musl/sources modules-artifact
test: test-build ## install dependencies, build, and run the quick suites and one VM boot: SUITES="unit role"
	$(if $(SUITES),@agent/deps/need.sh lint)
	@$(PYTHON) tests/run.py $(SUITES)
# With these, .ci/run would exceed its time limit on a slow host. `make test-cluster` runs them.
CLUSTER_NOT_IN_CI := cloud-group configuration leave old-site recovery
test-ci: test-build ## run the additional CI suites: fault injection, fuzzing, lint, installations and most of test-cluster
	@agent/deps/need.sh lint cluster
	+@$(JOBS_MAKE) long-programs
	@$(PYTHON) tests/run.py --ci --cluster $(addprefix --without=,$(CLUSTER_NOT_IN_CI)) $(if $(RESUME),--resume) $(SUITES)
test-long: test-build ## run the long suites that CI skips; RESUME=1 continues the last run
	@agent/deps/need.sh lint cluster
	+@$(JOBS_MAKE) deb long-programs
	@$(PYTHON) tests/run.py --long $(if $(RESUME),--resume) $(SUITES)
check: test-programs ## run the unit tests, or the given suites: SUITES="unit role"
	@$(PYTHON) tests/run.py $(or $(SUITES),unit)
CLUSTER_INPUTS = $(if $(KUBE_BIN)$(filter older,$(KUBE)),,patch) images runtime cloud-root $(if $(filter minor,$(UPGRADE)),previous)
# For the machines of tests/cluster/boxes.py.
BOX_INPUTS := images cni static-runtime
BOX_GOALS := node-os $(BUILD)/musl/ns/pid1
test-cluster: ## run the tests against real Kubernetes: CLUSTER="part of a name" KUBE=older KUBE_BIN=dir
	@agent/deps/need.sh build test cluster
	+@$(JOBS_MAKE) agent host test-programs
	@$(if $(CLUSTER),$(call confined,$(CLUSTER_INPUTS) keepalived) tests/cluster/run.py $(CLUSTER),$(PYTHON) tests/run.py --cluster $(SUITES))
conformance: ## run Kubernetes' conformance tests on a new cluster, or on KUBECONFIG=FILE: RESUME=1 FOCUS=regex OFFLINE=1
	+@$(if $(KUBECONFIG),:,agent/deps/need.sh build test cluster && $(JOBS_MAKE) agent $(BOX_GOALS) && $(PYTHON) tests/run.py --inputs $(BOX_INPUTS))
	@$(PYTHON) tests/conformance/run.py
# CI builds these too, so that a change of the agent cannot break them unnoticed.
long-programs: $(FUZZERS)
need-kube cloud-tree:
	@agent/deps/need.sh build test cluster
	@$(PYTHON) tests/rig/fetch.py $(if $(filter need-kube,$@),kube,cloud_root)
.PHONY: test-programs test-build test test-ci test-long long-programs check test-cluster conformance need-kube cloud-tree
lint: $(GENERATED) $(DEPS_STAMP_host) ## check formatting, warnings, layers, sizes and documentation, and lint new files
	@agent/deps/need.sh lint
	@$(PYTHON) tests/lint/run.py
format: ## format all C sources with clang-format
	clang-format -i $$(git ls-files 'agent/*.[ch]' 'tests/*.[ch]' | grep -v ^agent/deps/)
records: ## regenerate the tables in agent/doc/files.md from agent/record/table.py
	@$(PYTHON) agent/record/generate.py --manual
reference: ## regenerate commands.md, errors.md and metrics.md in agent/doc
	@$(PYTHON) agent/man/pages.py
.PHONY: records reference
role-keys: ## regenerate the C tables, schemas and key references from agent/role/keys.py
	@$(PYTHON) agent/role/generate.py
readme: role-keys ## alias for role-keys
.PHONY: lint format role-keys readme

# The release's PID 1 with a scripted worker, for tests/ns.
NS_PID1 := $(BUILD)/musl/ns/pid1
$(NS_PID1): tests/ns/pid1.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(CFLAGS_all) -static -Wl,--wrap=sleep -o $@ $< \
		$(filter %/init.o %/pid1/guard.o %/switch_root.o %/pid1/console.o %/spcr.o %/rescue.o $(BUILD)/musl/base/%,$(filter-out \
		%/sys_default.o,$(OBJECTS_musl)))
test-programs: $(NS_PID1)

# The release with time that passes faster, for the network of an installed OS (tests/net/trial.py).
FAST_AGENT := $(BUILD)/musl/net/promenade
$(FAST_AGENT): tests/fake/boot_seams.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(CFLAGS_all) $(LDFLAGS_musl) \
		-Wl,--wrap=clock_gettime,--wrap=clock_settime,--wrap=time,--wrap=poll,--wrap=sleep -o $@ $< \
		$(OBJECTS_musl) $(DEPS_LIBS_musl)
test-programs: $(FAST_AGENT)

-include tests/bench/bench.mk

# The release's unpacking child: its memory, and what happens at its limit.
MUSL_UNPACK := $(BUILD)/musl/hostile/unpack_one
$(MUSL_UNPACK): tests/hostile/unpack_one.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(LDFLAGS_musl) -o $@ $< \
		$(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
test-programs: $(MUSL_UNPACK)

# One of the thousand machines of tests/serve/crowd.py.
CROWD_MACHINE := $(BUILD)/musl/serve/crowd_machine
$(CROWD_MACHINE): tests/serve/crowd_machine.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) \
		-Wl,--wrap=connect -o $@ $< $(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
long-programs: $(CROWD_MACHINE)

# What the agent's readers say in a machine, for qemu/scenario_nic.py.
NIC_ANSWERS := $(BUILD)/musl/nic/answers
$(NIC_ANSWERS): qemu/nic/answers.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) \
		$(LDFLAGS_musl) -o $@ $< $(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
long-programs: $(NIC_ANSWERS)

# A static build of the parser's test tool, for tests/arm64/answers.py.
$(BUILD)/role_mistakes: tests/golden/role_mistakes.c $(filter-out %/command/main.o,$(OBJECTS_musl))
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) -o $@ $^ $(DEPS_LIBS_musl)

# What the agent makes of a machine's disks, for tests/qemu/storage.py.
VOLUMES := $(BUILD)/musl/qemu/volumes
$(VOLUMES): tests/qemu/volumes.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) \
		$(LDFLAGS_musl) -o $@ $< $(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
test-programs: $(VOLUMES)

# Step install alone, with faults, for tests/install.
INSTALL_ONE := $(BUILD)/host/install/install_one
$(INSTALL_ONE): tests/install/install_one.c tests/fake/sys_fault.c $(HOST_LIB)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_host) $(CPPFLAGS_all) $(CFLAGS_all) $(CFLAGS_host) $(LDFLAGS_host) \
		-Wl,--wrap=openat -o $@ $^ $(DEPS_LIBS_host)
test-programs: $(INSTALL_ONE)
long-programs: $(VOLUMES) $(BUILD)/musl/install/install_one

# Static binaries with faults: the agent for boots on loop devices, and the mirror's code for a small VM.
STATIC_FAULTS := $(BUILD)/musl/promenade-fault $(BUILD)/musl/mirror_one
$(BUILD)/musl/promenade-fault: $(BUILD)/musl/command/main.o
$(BUILD)/musl/mirror_one: tests/install/mirror_one.c
$(STATIC_FAULTS): tests/fake/sys_fault.c $(filter-out %/command/main.o %/sys_default.o,$(OBJECTS_musl))
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) -s \
		-Wl,--wrap=openat -o $@ $^ $(DEPS_LIBS_musl)
long-programs: $(STATIC_FAULTS)
