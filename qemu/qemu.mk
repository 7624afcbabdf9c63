# SPDX-License-Identifier: MIT
# The rig: a Debian guest that needs the work, the servers, real firmware, whole boots.
#   FIRMWARE=bios|uefi   SCENARIO="bios-first ..." (qemu/scenario.py --list)   LIMIT=seconds a boot
#   DISK=blank: the demo's machine has no OS yet
FIRMWARE ?= bios
BLANK := $(filter blank,$(DISK))
SCENARIO ?= bios-first bios-second bios-second-server-off uefi-first
LIMIT ?= 900
# Prepares rows of tests/inputs, then runs a test without a route out.
confined = $(PYTHON) tests/run.py --inputs $(1) && tests/rig/confine.sh $(PYTHON)

demo: need-qemu initramfs guest ## netboot a VM into a prepared node and show its progress: FIRMWARE=uefi DISK=blank
	$(Q)$(PYTHON) qemu/$(if $(BLANK),install,scenario).py --limit $(LIMIT) $(FIRMWARE)$(BLANK:%=-%)-first
guest: need-qemu ## build and cache the demo VM's disk
	@echo "guest: the VM's disk. The first time this installs its OS, for up to 10 minutes"
	$(Q)dir=$$(qemu/guest/build.sh $(if $(BLANK),cloud=trixie image=yes)) && echo "guest: $$dir/disk.raw"
test-qemu: need-qemu initramfs guest ## test netboots in VMs: BIOS, UEFI, a repeated boot and a boot without a server
	@agent/deps/need.sh volumes
	$(Q)$(PYTHON) tests/rig/fetch.py guests $(SCENARIO)
	$(Q)$(call confined,artifacts) qemu/scenario.py --quiet --limit $(LIMIT) $(SCENARIO)
test-join: need-qemu need-cluster initramfs ## netboot a VM that joins a control plane on this host and runs a pod
	$(Q)$(call confined,images artifacts guest-kubelet) qemu/join.py --quiet
test-cloud: need-qemu need-cluster agent initramfs ## boot cloud images that become nodes by user-data: CLOUD="server disk join"
	$(Q)$(call confined,images artifacts cloud-13 cloud-12) qemu/cloud.py --quiet $(CLOUD)
demo-cluster: need-qemu need-cluster initramfs node-os ## start a cluster on a VM with 'promenade rig', and run a pod behind a Service
	@agent/deps/need.sh rig
	$(Q)$(PYTHON) tests/vms/demo.py
need-qemu:
	@agent/deps/need.sh build qemu
need-cluster:
	@agent/deps/need.sh build cluster
.PHONY: demo demo-cluster guest test-qemu test-join test-cloud need-qemu need-cluster
