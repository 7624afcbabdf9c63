# SPDX-License-Identifier: MIT
# What is given to others: packages.md.
PACKAGE = PYTHONDONTWRITEBYTECODE=1 $(PYTHON) agent/package/package.py --build $(BUILD)

PREFIX ?= /usr/local

deb: node-os initramfs $(BUILD)/musl/sources $(if $(PROMENADE_ARCH),$(BUILD)/loaders) ## build the Debian packages in build/: ARCH=arm64
	$(Q)$(PACKAGE) deb
	$(Q)$(PACKAGE) node-os
	$(if $(PROMENADE_ARCH),$(Q)$(PACKAGE) foreign)
node-os: agent $(BUILD)/kernel ## build the node OS, build/node-os.raw.zst
	$(Q)image=$$(initramfs/node-os/cached.sh) && ln -sfn "$$image" $(BUILD)/node-os.raw.zst
install: initramfs $(BUILD)/musl/sources ## install without a package: PREFIX=/usr/local DESTDIR=
	$(Q)$(PACKAGE) install --prefix '$(DESTDIR)$(PREFIX)'
release: initramfs $(BUILD)/musl/sources ## build the package, archive, sources and signed SHA256SUMS in build/release: KEY=file
	@agent/deps/need.sh release
	$(Q)$(PACKAGE) release $(call option,--key,KEY)
	+@if [ -n "$(CROSS)" ]; then :; elif [ "$$(id -u)" = 0 ] || sudo true 2>/dev/null; then $(MAKE) --no-print-directory release-corpus; else \
		echo "warning: $(BUILD)/release is complete, but its compatibility corpus was not recorded, because that needs root." \
			"Run 'make release-corpus' on this commit as root, or as a user who can use sudo." >&2; fi
release-corpus: agent ## record what this release accepts and stores, in tests/compat/releases; needs root or sudo
	@agent/deps/need.sh test cluster
	+@$(JOBS_MAKE) host $(BUILD)/kernel $(BUILD)/musl/ns/pid1
	$(Q)tests/cluster/kube/build.sh patch >/dev/null
	$(Q)$(if $(filter 0,$(shell id -u)),,sudo --preserve-env=HOME,XDG_CACHE_HOME,KUBE_BIN) \
		$(PYTHON) -B tests/compat/run.py --record $(firstword $(subst +, ,$(VERSION)))
$(BUILD)/musl/sources: $(DEPS_STAMP_musl) always
	+@$(DEPS_DRY) $(MAKE) --no-print-directory -f $(DEPS_DIR)/build.mk sources VARIANT=musl \
		DEPS_DIR=$(DEPS_DIR) CACHE=$(DEPS_CACHE) CC='$(DEPS_CC_musl)' OUT=$(@D)
.PHONY: node-os install deb release release-corpus
