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
	$(Q)$(DEPS_CC_host) $(CPPFLAGS_all) -Itests $(DEPS_CPPFLAGS_host) $(CFLAGS_all) $(CFLAGS_host) \
		-MMD -MP -MF $@.d $(LDFLAGS_host) -o $@ $< $(HOST_LIB) $(DEPS_LIBS_host) -lcmocka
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

# The fuzzers of tests/fuzz/run.py: the agent as clang's libFuzzer wants it. A target may bring functions of its own in
# place of the agent's. Without PIE the addresses that entered.c writes are those that nm shows.
DEPS_CC_fuzz := clang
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

test-programs: $(TEST_PROGRAMS) $(TEST_TOOLS) $(BUILD)/host/promenade $(FAULT_AGENT) $(BOOT_AGENT) ## build all programs that the tests run
test: ## set up, build, and run all tests that need no Kubernetes (half an hour)
	@agent/deps/need.sh build test lint qemu
	+@$(MAKE) --no-print-directory -j$(shell nproc) agent host test-programs
	+@$(MAKE) --no-print-directory initramfs $(BUILD)/musl/sources modules-artifact guest cloud-tree
	@$(PYTHON) tests/run.py $(SUITES)
test-long: need-qemu need-kube initramfs deb modules-artifact guest ## run the boots and tests that make test leaves out (two hours)
	@$(PYTHON) tests/run.py --long $(SUITES)
# Where it cannot be made, tests/cloud says why, or why it needs none.
cloud-tree:
	@[ "$$(id -u)" != 0 ] || tests/cloud/tree.sh >/dev/null || true
check: test-programs ## run the unit tests, or the suites that are named: SUITES="unit role"
	@$(PYTHON) tests/run.py $(or $(SUITES),unit)
.PHONY: test-programs test test-long cloud-tree check
test-cluster: need-kube ## run the tests on real Kubernetes (15 minutes): CLUSTER="part of a name" KUBE=older KUBE_BIN=dir
	@$(PYTHON) $(if $(CLUSTER),tests/cluster/run.py $(CLUSTER),tests/run.py --cluster $(SUITES))
need-kube:
	@agent/deps/need.sh build test cluster
	+@$(MAKE) --no-print-directory -j$(shell nproc) agent host test-programs
	@timeout 4500 tests/cluster/kube/build.sh $(KUBE) >$(BUILD)/kube-bin
	@timeout 1500 tests/cluster/kube/build.sh patch >/dev/null
	@timeout 1500 tests/cluster/kube/build.sh servers >/dev/null
.PHONY: test-cluster need-kube
lint: $(BUILD)/generated/build_info.h $(BUILD)/generated/help.h $(BUILD)/generated/blueprints.h \
		$(BUILD)/generated/templates.h $(DEPS_STAMP_host) ## check format, warnings, layers, sizes and texts
	@agent/deps/need.sh lint
	@$(PYTHON) tests/lint/run.py
format: ## format all C with clang-format
	clang-format -i $$(git ls-files 'agent/*.[ch]' 'tests/*.[ch]' | grep -v ^agent/deps/)
role-keys: ## write C tables, schemas and lists of keys in the manuals from agent/role/keys.py
	@$(PYTHON) agent/role/generate.py
.PHONY: lint format role-keys

# The release's PID 1 with a scripted worker, for tests/ns.
NS_PID1 := $(BUILD)/musl/ns/pid1
$(NS_PID1): tests/ns/pid1.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(CFLAGS_all) -static -Wl,--wrap=sleep -o $@ $< \
		$(filter %/init.o %/switch_root.o %/console.o %/rescue.o $(BUILD)/musl/base/%,$(filter-out \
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
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) $(LDFLAGS_musl) \
		-Wl,--wrap=connect -o $@ $< $(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
test-long: $(CROWD_MACHINE)

# What the agent's readers say in a machine, for qemu/scenario_nic.py.
NIC_ANSWERS := $(BUILD)/musl/nic/answers
$(NIC_ANSWERS): qemu/nic/answers.c $(OBJECTS_musl)
	@mkdir -p $(@D)
	$(Q)$(DEPS_CC_musl) $(CPPFLAGS_all) $(DEPS_CPPFLAGS_musl) $(CFLAGS_all) $(CFLAGS_musl) \
		$(LDFLAGS_musl) -o $@ $< $(filter-out %/command/main.o,$(OBJECTS_musl)) $(DEPS_LIBS_musl)
test-long: $(NIC_ANSWERS)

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
test-long: $(VOLUMES) $(BUILD)/musl/install/install_one
