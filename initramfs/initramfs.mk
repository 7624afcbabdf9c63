# SPDX-License-Identifier: MIT
# The initramfs, its rescue supplement and the module artifact. What goes in: initramfs/contents.
#   SET=full|small|broadcom  KERNEL=vmlinuz MODULES=lib/modules/RELEASE (default: Debian 13's, from the
#   cache)  FIRMWARE_DIR=dir (searched before Debian's packages)  POLICY=dir (CAs and role-signing keys)
#   ADD=9005:028f,NAME (further modules, by the PCI card or by name; the set's limit is not for them)
#   AGENT=file (default: build/init)  KERNEL_PACKAGE=linux-image-...  (another of Debian's)
SET ?= full
ADD ?=
AGENT ?= $(BUILD)/init
POLICY ?=
FIRMWARE_DIR ?=
KERNEL ?=
MODULES ?=
export KERNEL_PACKAGE

# Debian's packages are fetched unless the operator gives all that would come from them.
INITRAMFS_DEBIAN = $(if $(and $(KERNEL),$(MODULES),$(FIRMWARE_DIR)),,$(BUILD)/kernel)
INITRAMFS_PYTHON := PYTHONDONTWRITEBYTECODE=1 $(PYTHON)
INITRAMFS_KERNEL = $(or $(KERNEL),$(BUILD)/kernel/vmlinuz)
INITRAMFS_MODULES = $(or $(MODULES),$(BUILD)/kernel/lib/modules)
INITRAMFS_WORDS = --set $(SET) $(if $(ADD),--add '$(ADD)') --kernel $(INITRAMFS_KERNEL) --modules $(INITRAMFS_MODULES) \
	$(addprefix --firmware ,$(FIRMWARE_DIR)) \
	$(if $(INITRAMFS_DEBIAN),--firmware $(BUILD)/kernel/lib/firmware) \
	--file agent=$(AGENT) --file initrd-release=initramfs/initrd-release \
	--file busybox=$(BUILD)/kernel/busybox $(if $(POLICY),--policy $(POLICY) --judge $(AGENT))

# Debian's kernel and firmware, a link into the cache.
$(BUILD)/kernel: always
	@mkdir -p $(BUILD)
	@dir=$$(initramfs/debian-kernel.sh) && ln -sfn "$$dir" $@
$(BUILD)/loaders: $(BUILD)/kernel always
	@dir=$$(initramfs/debian-loaders.sh) && ln -sfn "$$dir" $@
kernel-update: ## download Debian's newest kernel and firmware into the cache
	initramfs/debian-kernel.sh --update

vmlinuz: $(BUILD)/vmlinuz ## copy the netboot kernel to build/vmlinuz
$(BUILD)/vmlinuz: always $(INITRAMFS_DEBIAN)
	@test -f $(INITRAMFS_KERNEL) || { echo "KERNEL='$(INITRAMFS_KERNEL)' is no file" >&2; exit 1; }
	@cmp -s $(INITRAMFS_KERNEL) $@ || { cp $(INITRAMFS_KERNEL) $@.new && mv $@.new $@; }

$(BUILD)/microcode.cpio: always $(BUILD)/kernel
	$(Q)[ ! -d $(BUILD)/kernel/lib/firmware/intel-ucode ] || $(INITRAMFS_PYTHON) initramfs/microcode.py $(BUILD)/kernel $@
initramfs: agent $(BUILD)/initramfs.cpio.zst $(if $(INITRAMFS_DEBIAN),$(BUILD)/microcode.cpio) $(if $(CROSS),$(BUILD)/loaders) ## build the netboot image, build/initramfs.cpio.zst and build/vmlinuz: POLICY=dir
# The builder is always asked; it compresses again only when an entry has changed.
$(BUILD)/initramfs.cpio.zst: always $(AGENT) $(BUILD)/vmlinuz
	$(Q)$(INITRAMFS_PYTHON) initramfs/mkinitramfs.py $(INITRAMFS_WORDS) --out $@
initramfs-report: $(AGENT) $(INITRAMFS_DEBIAN) ## list the contents of the netboot image, with sizes
	$(Q)$(INITRAMFS_PYTHON) initramfs/mkinitramfs.py $(INITRAMFS_WORDS) --report
rescue: $(BUILD)/rescue.cpio.zst ## build a rescue shell that iPXE can load with the netboot image, build/rescue.cpio.zst
$(BUILD)/rescue.cpio.zst: always $(BUILD)/kernel
	$(if $(CROSS),@agent/deps/need.sh cross)
	$(Q)$(INITRAMFS_PYTHON) initramfs/mkinitramfs.py $(INITRAMFS_WORDS) --rescue --out $@
modules-artifact: $(BUILD)/modules.tar.zst ## archive the netboot kernel's modules for os.modules, build/modules.tar.zst
$(BUILD)/modules.tar.zst: always $(INITRAMFS_DEBIAN)
	$(Q)$(INITRAMFS_PYTHON) initramfs/modules_artifact.py --kernel $(INITRAMFS_KERNEL) \
		--modules $(INITRAMFS_MODULES) $@
# NAME counts on the command line only: some systems have the host's name in that variable.
image: ## convert a cloud image to build/NAME.raw.zst for os.install: FROM=file
	@test -n "$(FROM)" || { echo "image: name the image to convert: make image FROM=debian.qcow2" >&2; exit 2; }
	@agent/deps/need.sh image
	$(Q)$(INITRAMFS_PYTHON) initramfs/os_image.py --out $(BUILD) $(if $(MBR),--mbr $(MBR)) \
		$(if $(filter command,$(origin NAME)),--name "$(NAME)") -- "$(patsubst ~/%,$(HOME)/%,$(FROM))"
# $(call option,--key,KEY): the option, if the command line has the variable. An environment has a KEY of its own.
option = $(if $(filter command,$(origin $(2))),'$(1)=$(subst ','\'',$(patsubst ~/%,$(HOME)/%,$($(2))))')
# A site's folder has its own kernel and initramfs. Else the policy goes behind the stock one, which is compressed once.
uki: $(if $(CROSS),$(BUILD)/loaders) ## build a unified kernel image for HTTP Boot, USB and virtual media: SITE=lab, or POLICY=dir CMDLINE=parameters; KEY= CERT=
	@agent/deps/need.sh uki
	+@$(if $(call option,--site,SITE),,$(MAKE) --no-print-directory $(BUILD)/initramfs.cpio.zst $(BUILD)/microcode.cpio POLICY=)
	$(Q)$(INITRAMFS_PYTHON) initramfs/uki.py --stock $(BUILD) $(or $(call option,--site,SITE),--out $(BUILD)/promenade.efi) \
		$(call option,--policy,POLICY) $(call option,--cmdline,CMDLINE) $(call option,--key,KEY) $(call option,--cert,CERT)
test-initramfs: $(BUILD)/kernel $(BUILD)/init ## test the netboot image builder
	tests/rig/confine.sh env $(INITRAMFS_PYTHON) tests/initramfs/run.py --kernel $(BUILD)/kernel --build $(BUILD)
.PHONY: image uki initramfs initramfs-report rescue modules-artifact vmlinuz kernel-update test-initramfs
