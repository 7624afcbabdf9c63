# SPDX-License-Identifier: MIT
# Cloud VMs: user-data, seeds, images. The words are explained in cloud-init/user_data.py and seed.sh.
# Only those of the command line are passed on: an environment has a HOST or a ZONE of its own.
cloud-words = $(foreach name,$(1),$(if $(filter command,$(firstword $(origin $(name)))),\
	'$(name)=$(subst ','\'',$($(name)))'))
USER_DATA_WORDS := $(call cloud-words,ROLE AGENT SHA256 $(filter AGENT_% SHA256_%,$(.VARIABLES)) CA REPORT PHONE_HOME WITH BEFORE OUT LIMIT)
SEED_WORDS := $(call cloud-words,OUT USER_DATA HOST INSTANCE REGION ZONE NETWORK_CONFIG)
# To the other goals AGENT is a file, and a URL would be no word for a rule.
ifneq ($(filter user-data,$(MAKECMDGOALS)),)
override AGENT := $(BUILD)/promenade
endif

user-data: $(BUILD)/promenade ## generate build/user-data for cloud VMs: ROLE=role.yaml|https://... AGENT=https://...|inline|none
	@BUILD=$(BUILD) $(PYTHON) cloud-init/user_data.py $(USER_DATA_WORDS)
seed: ## create a NoCloud seed (build/seed, build/seed.img) from build/user-data: HOST=name INSTANCE=id
	@agent/deps/need.sh seed
	@cloud-init/seed.sh $(SEED_WORDS)
.PHONY: user-data seed
